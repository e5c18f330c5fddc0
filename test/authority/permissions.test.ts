// Checks the promise P5.
// Checks with a real NATS server and real credentials what each credential can send and receive. Covers every request and event in the
// contracts, so new ones are included automatically.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import {
  createAuthorityKeys,
  createHostKey,
  hostInboxPrefix,
  hostPermissions,
  hostSigningOf,
  inboxPrefixOf,
  serverConfiguration,
  signHost,
  userCredentials,
  viewerCredentials,
  viewerPermissions,
  type UserName,
} from '@skein/authority';
import * as contracts from '@skein/contracts';
import type { Contract, EventContract } from '@skein/contracts';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { Messenger, parseCredentials, type NatsCredentials } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { PermissionClient } from './permission-client';

const keys = createAuthorityKeys();
const all = Object.values(contracts) as unknown[];
const requestContracts = all.filter(
  (each): each is Contract => typeof (each as Contract)?.servedSubject === 'function',
);
const events = all.filter(
  (each): each is EventContract => typeof (each as EventContract)?.subjectOf === 'function',
);
/** Sent by hosts without a credential. */
const joinLimits: readonly Contract[] = [contracts.joinContract, contracts.renewCredentialContract];

let server: ProcessCluster;
let h1: PermissionClient;
const opened: PermissionClient[] = [];

async function open(credentials: NatsCredentials, inboxPrefix: string): Promise<PermissionClient> {
  const client = await PermissionClient.connect({
    servers: server.natsUrl,
    credentials,
    inboxPrefix,
  });
  opened.push(client);
  return client;
}

async function openHost(id: string, ttlMs = 60_000): Promise<PermissionClient> {
  const { seed, publicKey } = createHostKey();
  const nowMs = Date.now();
  const jwt = await signHost(hostSigningOf(keys, ttlMs), { id, publicKey, nowMs });
  return open({ jwt: () => jwt, seed }, hostInboxPrefix(id));
}

async function openUser(name: UserName): Promise<PermissionClient> {
  return open(parseCredentials(await userCredentials(keys, name)), inboxPrefixOf(name));
}

const hasToken = ({ speaker, perInstance }: Contract): boolean =>
  speaker !== undefined || perInstance === true;

beforeAll(async () => {
  server = await startNatsServer({ config: await serverConfiguration(keys, hostPermissions) });
  h1 = await openHost('h1');
});
afterAll(async () => {
  await Promise.all(opened.map((client) => client.close()));
  await server?.stop();
});

describe('the credential of a host', () => {
  it('is tested with every request and event', () => {
    expect(requestContracts.length).toBeGreaterThan(45);
    expect(events.length).toBeGreaterThan(8);
    expect(requestContracts.filter(({ speaker }) => speaker !== undefined).length).toBeGreaterThan(
      1,
    );
  });

  it.each(requestContracts.map((each) => [nameOf(each), each] as const))(
    '%s: can be sent only under its own id, and served only for itself',
    async (_, contract) => {
      const isOwnQuestion = contract.speaker !== undefined && contract.service === 'registry';
      const isOwnService = contract.perInstance === true && contract.service === 'host-agent';
      if (!hasToken(contract)) {
        expect(await h1.canPublish(contract.subject())).toBe(false);
        expect(await h1.canSubscribe(contract.subject())).toBe(false);
        return;
      }
      expect(await h1.canPublish(contract.subject('h2'))).toBe(false);
      expect(await h1.canSubscribe(contract.subject('h2'))).toBe(false);
      expect(await h1.canSubscribe(contract.subject('h1').replace('.h1.', '.*.'))).toBe(false);
      expect(await h1.canPublish(contract.subject('h1'))).toBe(isOwnQuestion);
      expect(await h1.canSubscribe(contract.subject('h1'))).toBe(isOwnService);
    },
  );

  it.each(events.map((each) => [`${each.noun}.${each.verb}`, each] as const))(
    'event %s: can be sent only for itself, and never received',
    async (_, event) => {
      const of = (host: string) => event.subject.replace('*', host);
      expect(await h1.canSubscribe(event.subject)).toBe(false);
      if (event.speaker === undefined)
        return expect(await h1.canPublish(event.subject)).toBe(false);
      expect(await h1.canPublish(of('h2'))).toBe(false);
      expect(await h1.canSubscribe(of('h1'))).toBe(false);
      expect(await h1.canPublish(of('h1'))).toBe(true);
    },
  );

  it.each([
    '>',
    '*.>',
    'skein.>',
    'skein.v1.>',
    'skein.v1.*.h1.*',
    'skein.v1.host-agent.>',
    'skein.v1.registry.>',
    'skein.v1.event.>',
    'skein.v1.watch.>',
    'skein.raft.>',
    '_INBOX.>',
    '_INBOX.host.>',
    '_INBOX.host.h2.>',
    '_INBOX.registry.>',
    '_INBOX.join.>',
    '$SRV.>',
    '$SRV.*',
    '$SRV.INFO',
    '$SRV.PING',
    '$SRV.STATS',
    '$SRV.PING.registry',
    '$SYS.>',
  ])('can’t subscribe to %s', async (subject) =>
    expect(await h1.canSubscribe(subject)).toBe(false),
  );

  it.each([
    'skein.raft.local.m1',
    'skein.v1.watch.registry-1.1',
    '_INBOX.host.h2.x',
    '_INBOX.registry.x',
    '_INBOX.x',
    '$SRV.PING',
    '$SYS.REQ.SERVER.PING',
    'skein.v1.registry.h1.heartbeat.h2',
    'skein.v1.registry',
  ])('can’t publish to %s', async (subject) => expect(await h1.canPublish(subject)).toBe(false));

  it('receives its own requests and can answer them once, but not those of other hosts', async () => {
    const registry = await openUser('registry');
    const h2 = await openHost('h2');
    const subject = contracts.programContract.subject('h2');
    const inbox = `${inboxPrefixOf('registry')}.answer`;
    expect(await registry.canSubscribe(inbox)).toBe(true);
    expect(await h2.canSubscribe(subject)).toBe(true);
    registry.connection.publish(subject, '{}', { reply: inbox });
    await registry.connection.flush();
    await eventually(() => expect(h2.received.length).toBeGreaterThan(0));
    expect(await h1.canPublish(inbox, 'forged')).toBe(false);
    expect(await h2.canPublish(inbox, 'true')).toBe(true);
    expect(await h2.canPublish(inbox, 'again')).toBe(false);
    await eventually(() => expect(registry.received.length).toBeGreaterThan(0));
    expect(registry.received.map((message) => message.string())).toEqual(['"true"']);
    expect(h1.received).toEqual([]);
  });

  it('is valid only for its lifetime', async () => {
    const ended = await openHost('h3', 2_000).then(
      ({ connection }) => eventually(() => connection.isClosed() && connection.closed()),
      (refused: unknown) => refused,
    );
    expect(String(ended)).toMatch(/expired/i);
  });

  it('is rejected with the wrong key, or with an unknown signature', async () => {
    const { publicKey } = createHostKey();
    const sign = (authority: typeof keys) =>
      signHost(hostSigningOf(authority, 60_000), { id: 'h1', publicKey, nowMs: Date.now() });
    const stolen = await sign(keys);
    const attempt = open({ jwt: () => stolen, seed: createHostKey().seed }, '_INBOX.x');
    await expect(attempt).rejects.toThrow(/authorization/i);
    const own = createHostKey();
    const forged = await signHost(
      { ...hostSigningOf(createAuthorityKeys(), 60_000), account: hostSigningOf(keys, 0).account },
      { id: 'h1', publicKey: own.publicKey, nowMs: Date.now() },
    );
    await expect(open({ jwt: () => forged, seed: own.seed }, '_INBOX.x')).rejects.toThrow(
      /authorization/i,
    );
  });
});

describe('a host without a credential', () => {
  it.each(requestContracts.map((each) => [nameOf(each), each] as const))(
    '%s: can only ask to join',
    async (_, contract) => {
      const join = await userOf('join');
      const subject = contract.subject(hasToken(contract) ? 'h1' : undefined);
      expect(await join.canPublish(subject)).toBe(joinLimits.includes(contract));
      expect(
        await join.canSubscribe(contract.servedSubject(hasToken(contract) ? 'h1' : undefined)),
      ).toBe(false);
    },
  );

  it('receives answers to other joining hosts, which are useless without their keys', async () => {
    const join = await userOf('join');
    expect(await join.canSubscribe('_INBOX.join.x')).toBe(true);
    for (const subject of ['_INBOX.>', '_INBOX.host.h1.x', '>', 'skein.v1.event.>']) {
      expect(await join.canSubscribe(subject)).toBe(false);
    }
    for (const { subject } of events) expect(await join.canPublish(subject)).toBe(false);
  });
});

describe('the credential of a viewer', () => {
  const openViewer = async (expiresAt: number) =>
    open(
      parseCredentials(await viewerCredentials(keys, viewerPermissions, expiresAt)),
      inboxPrefixOf('viewer'),
    );
  let viewer: PermissionClient;
  beforeAll(async () => {
    viewer = await openViewer(Date.now() + 600_000);
  });

  it('can send only requests that read, and serve none', async () => {
    const sent: Contract[] = [];
    for (const contract of requestContracts) {
      const subject = contract.subject(hasToken(contract) ? 'h1' : undefined);
      if (await viewer.canPublish(subject)) sent.push(contract);
      expect(await viewer.canSubscribe(subject)).toBe(false);
    }
    expect(sent).toContain(contracts.listHostsContract);
    const reads = /^(Lists|Returns|Gets|Reads|Shows|Counts|Checks|Suggests) /;
    const mayChange = ({ description, idempotent }: Contract) =>
      !idempotent || !reads.test(description) || description.includes('after setting');
    expect(sent.filter(mayChange).map(nameOf)).toEqual([]);
  });

  it('reaches no host, which could publish on a reply subject of the viewer’s choice', async () => {
    const ofHost = hostPermissions.subscribe?.allow ?? [];
    const verbs = requestContracts.filter(({ service }) => service === 'host-agent');
    const subjects = [
      ...ofHost.map((each) => each.replace('{{name()}}', 'h1').replace(/[*>]/, 'x')),
      ...verbs.map((contract) => contract.subject('h1')),
    ];
    expect(subjects).toEqual(
      expect.arrayContaining(['$SRV.PING.host-agent', 'skein.v1.host-agent.h1.status']),
    );
    for (const subject of subjects)
      expect([subject, await viewer.canPublish(subject)]).toEqual([subject, false]);
  });

  it('receives events, and can’t send them or receive the replies of others', async () => {
    for (const { subject } of events) {
      expect(await viewer.canSubscribe(subject)).toBe(true);
      expect(await viewer.canPublish(subject.replace('*', 'h1'))).toBe(false);
    }
    for (const subject of ['>', '_INBOX.>', '_INBOX.gateway.x', 'skein.raft.>', '$SRV.PING']) {
      expect(await viewer.canSubscribe(subject)).toBe(false);
    }
    expect(await viewer.canPublish('_INBOX.gateway.x')).toBe(false);
  });

  it('lists services, reads and follows events', async () => {
    const credentials = parseCredentials(await userCredentials(keys, 'registry'));
    const registry = await Messenger.connect({
      servers: [server.natsUrl],
      name: 'registry',
      credentials,
    });
    try {
      registry.serve(contracts.listHostsContract, () => ({ hosts: [], revision: 7 }));
      await registry.flush();
      expect(await viewer.ask('$SRV.INFO', {})).toMatchObject({ name: 'registry' });
      expect(await viewer.ask('skein.v1.registry.list-hosts', {})).toMatchObject({ revision: 7 });
      expect(await viewer.canSubscribe('skein.v1.event.>')).toBe(true);
      registry.publishBytes('skein.v1.event.host.up', new TextEncoder().encode('{"hostId":"h7"}'));
      await eventually(() => expect(viewer.received.at(-1)?.json()).toEqual({ hostId: 'h7' }));
    } finally {
      await registry.drain();
    }
  });

  it('is refused after its end', async () => {
    await expect(openViewer(Date.now() - 5_000)).rejects.toThrow(/authoriz|expired/i);
  });
});

describe('a service', () => {
  it.each([
    ['ipam', 'receive', 'skein.v1.host-agent.h1.program'],
    ['ipam', 'receive', 'skein.v1.registry.join'],
    ['ipam', 'send', 'skein.v1.host-agent.h1.program'],
    ['ipam', 'send', 'skein.v1.event.host.down'],
    ['registry', 'receive', 'skein.v1.store.put'],
    ['registry', 'receive', '_INBOX.gateway.x'],
    ['registry', 'send', 'skein.raft.local.m1'],
    ['registry', 'send', 'skein.v1.watch.registry-1.1'],
    ['gateway', 'receive', 'skein.v1.registry.join'],
    ['gateway', 'send', 'skein.v1.host-agent.h1.program'],
    ['gateway', 'send', 'skein.v1.host-agent.h1.probe-test'],
    ['gateway', 'send', 'skein.v1.host-agent.h1.connect-traced'],
    ['gateway', 'send', 'skein.v1.registry.h1.heartbeat'],
    ['gateway', 'send', 'skein.v1.event.host.down'],
    ['consensus', 'receive', 'skein.v1.registry.join'],
    ['consensus', 'receive', 'skein.v1.host-agent.h1.program'],
  ] as const)('%s can’t %s %s', async (name, act, subject) => {
    const user = await userOf(name);
    const may = act === 'receive' ? user.canSubscribe(subject) : user.canPublish(subject);
    expect(await may).toBe(false);
  });
});

describe('a reply of the registry', () => {
  const { heartbeatContract, joinContract, renewCredentialContract, listHostsContract } = contracts;
  const outside = ['skein.v1.event.host.down', 'skein.v1.store.compact'];
  const ofOthers = [...outside, '_INBOX.host.h2.x', '_INBOX.gateway.x'];
  const ownOf = (name: string) =>
    `${name === 'h1' ? hostInboxPrefix(name) : inboxPrefixOf(name)}.x`;
  let registry: Messenger;
  let witness: PermissionClient;

  beforeAll(async () => {
    const credentials = parseCredentials(await userCredentials(keys, 'registry'));
    registry = await Messenger.connect({
      servers: [server.natsUrl],
      name: 'registry',
      credentials,
    });
    for (const contract of [heartbeatContract, ...joinLimits, listHostsContract])
      registry.serve<Contract>(contract, () => ({}));
    await registry.flush();
    witness = await userOf('people');
    for (const reply of [...ofOthers, ...['h1', 'join', 'people'].map(ownOf)])
      await witness.canSubscribe(reply);
  });
  afterAll(() => registry?.drain());

  it.each([
    ['h1', heartbeatContract.subject('h1'), ofOthers],
    ['join', joinContract.subject(), ofOthers],
    ['join', renewCredentialContract.subject(), ofOthers],
    ['people', listHostsContract.subject(), outside],
    ['people', '$SRV.PING', outside],
  ] as const)('to %s on %s goes only to its own inbox', async (name, subject, others) => {
    const sender = name === 'h1' ? await openHost(name) : await userOf(name);
    const own = ownOf(name);
    witness.received.length = 0;
    // Invalid bodies are refused in the order of their arrival, so the last reply comes after all others.
    for (const reply of [...others, own]) sender.connection.publish(subject, '?', { reply });
    const heard = () => witness.received.map((message) => message.subject);
    await eventually(() => expect(heard()).toContain(own));
    expect(heard()).toEqual([own]);
  });
});

const users = new Map<UserName, Promise<PermissionClient>>();

function userOf(name: UserName): Promise<PermissionClient> {
  const known = users.get(name) ?? openUser(name);
  users.set(name, known);
  return known;
}

function nameOf({ service, verb, perInstance }: Contract): string {
  return `${service}.${perInstance === true ? '<instance>.' : ''}${verb}`;
}
