// Permissions on a whole cluster: what a host's credential can get from real services, how a host joins with a token, and what a removed
// host can still do.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createHostKey, hostInboxPrefix, inboxPrefixOf } from '@skein/authority';
import { builtProgram, Stack } from '@skein/harness';
import * as contracts from '@skein/contracts';
import { credentialsFile, identityDir } from '@skein/local-cluster';
import { parseCredentials } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { PermissionClient } from './permission-client';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

/** Short, so that the tests can wait for the end. Hosts renew their credentials while the tests run. */
const credentialTtlMs = 8_000;
const protocolVersion = contracts.hostProtocolVersion;

let stack: Stack;
const opened: PermissionClient[] = [];

beforeAll(async () => {
  stack = await Stack.start({ credentialTtlMs });
});
afterAll(async () => {
  await Promise.all(opened.map((client) => client.close()));
  await stack?.stop();
});

async function openAs(
  credentials: { jwt: () => string; seed: Uint8Array },
  inboxPrefix: string,
): Promise<PermissionClient> {
  const servers = stack.cluster.record.natsUrl;
  const client = await PermissionClient.connect({ servers, credentials, inboxPrefix });
  opened.push(client);
  return client;
}

/** Connects with everything that the agent of this host has, like an attacker on that host. */
function openHost(id: string): Promise<PermissionClient> {
  const folder = identityDir(stack.cluster.record.dataDir, id);
  const read = (name: string) => readFileSync(join(folder, name), 'utf8').trim();
  const seed = new TextEncoder().encode(read('host.nk'));
  return openAs({ jwt: () => read('host.jwt'), seed }, hostInboxPrefix(id));
}

function openJoinClient(): Promise<PermissionClient> {
  const file = credentialsFile(stack.cluster.record.dataDir, 'join');
  return openAs(parseCredentials(readFileSync(file, 'utf8')), inboxPrefixOf('join'));
}

async function created(path: string, body: unknown, status = 201): Promise<Record<string, string>> {
  const answer = await stack.call('POST', path, body);
  expect(answer).toMatchObject({ status });
  return answer.body;
}

const stateOf = async (host: string) => (await stack.call('GET', `/v1/hosts/${host}`)).body.state;

describe('services and agents', () => {
  it('keep working while their credentials are renewed', async () => {
    const folder = identityDir(stack.cluster.record.dataDir, 'h1');
    const read = () => readFileSync(join(folder, 'host.jwt'), 'utf8');
    const first = read();
    await eventually(() => expect(read()).not.toBe(first), 60_000);
    const second = read();
    await eventually(() => expect(read()).not.toBe(second), 60_000);
    expect(await Promise.all(['h1', 'h2', 'h3'].map(stateOf))).toEqual(['up', 'up', 'up']);
  });
});

describe('a host without endpoints on a network', () => {
  it('gets no information about it, by requests or subscriptions, until it has an endpoint there', async () => {
    const spy = await openHost('h1');
    for (const subject of ['skein.v1.host-agent.h1.*', '_INBOX.host.h1.>', '$SRV.PING']) {
      expect(await spy.canSubscribe(subject)).toBe(true);
    }
    const { id: network } = await created('/v1/networks', { name: 'tenant' });
    const path = '/v1/networks/tenant/endpoints';
    const { id: endpoint } = await created(path, { host: 'h2', name: 'secret-name' });
    const traces = [network, endpoint, 'tenant', 'secret-name'].map(String);
    const requestContracts = (Object.values(contracts) as unknown[]).filter(
      (each): each is contracts.Contract =>
        typeof (each as contracts.Contract)?.servedSubject === 'function',
    );
    const questions = { network: 'tenant', key: '/', prefix: true, host: 'h2', rows: true };
    for (const contract of requestContracts) {
      const hasToken = contract.speaker !== undefined || contract.perInstance === true;
      for (const token of hasToken ? ['h1', 'h2', 'm1', network] : [undefined]) {
        const asked = spy.ask(contract.subject(token), questions);
        const answer = await asked.catch(() => 'nothing');
        for (const trace of traces) expect(JSON.stringify(answer)).not.toContain(trace);
      }
    }
    const heard = () => spy.received.map((message) => message.string()).join('\n');
    for (const trace of traces) expect(heard()).not.toContain(trace);
    const { id: own } = await created(path, { host: 'h1', name: 'own-name' });
    await eventually(() => expect(heard()).toContain('secret-name'), 60_000);
    spy.received.length = 0;
    expect((await stack.call('DELETE', `${path}/${own}`)).status).toBe(200);
    await eventually(() => expect(heard()).toContain(String(network)), 60_000);
    spy.received.length = 0;
    await created(path, { host: 'h3', name: 'later-name' });
    expect(heard()).not.toContain('later-name');
  });
});

describe('a host that sends messages for another one', () => {
  it('is refused by the registry on its own subject, and by NATS on the other host’s', async () => {
    const h1 = await openHost('h1');
    const { body: h2 } = await stack.call('GET', '/v1/hosts/h2');
    const heartbeat = {
      host: 'h2',
      bootId: h2.bootId,
      programmed: 1,
      digest: '0',
      repairs: {},
      opinions: [],
      protocolVersion,
    };
    const own = 'skein.v1.registry.h1.heartbeat';
    expect(await h1.ask(own, heartbeat)).toMatchObject({ code: 'host_mismatch', field: 'host' });
    expect(await h1.canPublish('skein.v1.registry.h2.heartbeat', heartbeat)).toBe(false);
    const { id, name, vtep, gossip, underlayMtu } = h2;
    const registration = { id, name, vtep, gossip, underlayMtu, bootId: 'another-boot' };
    expect(await h1.ask('skein.v1.registry.h1.register-host', registration)).toMatchObject({
      code: 'host_mismatch',
      field: 'id',
    });
    expect((await stack.call('GET', '/v1/hosts/h2')).body).toMatchObject({ bootId: h2.bootId });
    expect(await h1.ask(own, { ...heartbeat, host: 'h1', bootId: 'x' })).toMatchObject({
      registerAgain: true,
    });
  });

  it('can’t report repairs for another host', async () => {
    const h1 = await openHost('h1');
    const stop = new AbortController();
    const response = await fetch(`${stack.cluster.url}/v1/events?prefix=kernel.`, {
      headers: { authorization: `Bearer ${stack.cluster.token}` },
      signal: stop.signal,
    });
    const told = { at: 1, networkId: 'n', kind: 'fdb', reason: 'planted' };
    const subject = 'skein.v1.event.kernel.repaired.h1';
    expect(await h1.canPublish(subject, { ...told, hostId: 'h2' })).toBe(true);
    expect(await h1.canPublish(subject, { ...told, hostId: 'h1' })).toBe(true);
    let text = '';
    for await (const part of response.body as unknown as AsyncIterable<Uint8Array>) {
      text += new TextDecoder().decode(part);
      if (text.includes('planted')) break;
    }
    stop.abort();
    expect(text).toContain('"hostId":"h1"');
    expect(text).not.toContain('"hostId":"h2"');
  });
});

describe('a network that demands a trusted label', () => {
  async function skein(line: string) {
    const env = { SKEIN_URL: stack.cluster.url, SKEIN_TOKEN: stack.cluster.token };
    const words = [builtProgram('cli'), ...line.split(' '), '--json'];
    return JSON.parse((await promisify(execFile)(process.execPath, words, { env })).stdout);
  }

  it('is refused to a host until an operator gives it the label', async () => {
    const ask = async () =>
      (await openHost('h2')).ask('skein.v1.registry.h2.enrolment', {
        host: 'h2',
        network: 'vault',
      });
    await skein('network create vault --label hosts=trusted:zone=a');
    expect(await ask()).toMatchObject({ code: 'host_not_enrolled' });
    await skein('host update h2 --label zone=a');
    expect(await ask()).toMatchObject({ networks: [{ name: 'vault' }] });
    expect(await skein('host token create --label zone=a')).toMatchObject({
      trustedLabels: { zone: 'a' },
    });
  });
});

describe('a join token', () => {
  it('admits one host with one key, and each refusal has its code', async () => {
    const joinClient = await openJoinClient();
    const { token, id } = await created('/v1/join-tokens', { ttlMs: 60_000 });
    const { seed, publicKey } = createHostKey();
    const ask = (body: object) => joinClient.ask('skein.v1.registry.join', body);
    const given = await ask({ token, host: 'h9', publicKey });
    const jwt = String(given['jwt']);
    const h9 = await openAs({ jwt: () => jwt, seed }, hostInboxPrefix('h9'));
    expect(await h9.canPublish('skein.v1.registry.h9.heartbeat')).toBe(true);
    expect(await h9.canPublish('skein.v1.registry.h1.heartbeat')).toBe(false);
    const other = { host: 'h10', publicKey: createHostKey().publicKey };
    expect(await ask({ token, ...other })).toMatchObject({ code: 'join_token_used_up' });
    expect(await ask({ token: 'x', ...other })).toMatchObject({ code: 'join_token_malformed' });
    const damaged = `${publicKey.slice(0, -1)}${publicKey.endsWith('A') ? 'B' : 'A'}`;
    expect(await ask({ token, host: 'h10', publicKey: damaged })).toMatchObject({
      code: 'invalid_request',
      field: 'publicKey',
    });
    const listed = (await stack.call('GET', '/v1/join-tokens')).body.tokens;
    expect(listed).toContainEqual(expect.objectContaining({ id, state: 'used_up' }));
    expect(JSON.stringify(listed)).not.toContain(token);
    const { body: kept } = await stack.call('GET', '/v1/kv?prefix=/skein/&limit=1000');
    expect(JSON.stringify(kept)).not.toContain(token?.slice(-16));
    const revoked = await created('/v1/join-tokens', { host: 'h10' });
    expect((await stack.call('DELETE', `/v1/join-tokens/${revoked['id']}`)).status).toBe(200);
    expect(await ask({ token: revoked['token'], ...other })).toMatchObject({
      code: 'join_token_revoked',
    });
  });
});

describe('a removed host', () => {
  it('loses its access when its credential expires, and can join again with a new token', async () => {
    const { control, record } = stack.cluster;
    const h3 = await openHost('h3');
    const ended = h3.connection.closed();
    for (const { id, host } of (await stack.call('GET', '/v1/networks/tenant/endpoints')).body
      .endpoints) {
      if (host === 'h3') await stack.call('DELETE', `/v1/networks/tenant/endpoints/${id}`);
    }
    // An agent that announces its stop keeps the host up for longer than the credential lasts.
    await control.call('kill', { process: 'agent-h3' });
    await eventually(async () => expect(await stateOf('h3')).toBe('down'), 60_000);
    expect((await stack.call('DELETE', '/v1/hosts/h3')).status).toBe(200);
    const publicKey = publicKeyOf('h3');
    const register = { id: 'h3', name: 'h3', vtep: '192.0.2.3', gossip: '192.0.2.3:7946' };
    const again = { ...register, underlayMtu: 1_500, bootId: 'next-boot', protocolVersion };
    expect(await h3.ask('skein.v1.registry.h3.register-host', again)).toMatchObject({
      code: 'host_not_joined',
    });
    const joinClient = await openJoinClient();
    expect(
      await joinClient.ask('skein.v1.registry.renew-credential', { host: 'h3', publicKey }),
    ).toMatchObject({ code: 'host_not_joined' });
    expect(String(await ended)).toMatch(/expired/i);
    // The agent may have left a credential that ends later, by half of its lifetime.
    const refused = () => openHost('h3').then(() => '', String);
    await eventually(async () => /authoriz|expired/i.test(await refused()), 60_000);
    const { token } = await created('/v1/join-tokens', { host: 'h3' });
    writeFileSync(join(identityDir(record.dataDir, 'h3'), 'join-token'), `${token}\n`);
    await created('/v1/hosts/h3:readmit', {}, 200);
    await control.call('start', { process: 'agent-h3' });
    await eventually(async () => expect(await stateOf('h3')).toBe('up'), 60_000);
  });
});

/** The public key with which this host has joined. */
function publicKeyOf(host: string): string {
  const folder = identityDir(stack.cluster.record.dataDir, host);
  const [, payload = ''] = readFileSync(join(folder, 'host.jwt'), 'utf8').split('.');
  return (JSON.parse(Buffer.from(payload, 'base64url').toString()) as { sub: string }).sub;
}
