// A program that was written for the last release runs unchanged. It uses the command line, REST,
// NATS and settings of that release, and no code of Skein. `released.txt` lists what the release
// offered. SKEIN_RECORD=0.8.0 builds that release, writes the file, and runs the tests on it.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { earlierRelease, type Release } from '@skein/application';
import { eventually } from '@skein/waiting';
import { commandLines, interfaceOf, viewerLines } from './interface';
import { isForUsers, readReleased, recordReleased } from './released';
import { RunningBuild, type Json } from './running-build';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const root = join(import.meta.dirname, '..', '..');
let build: RunningBuild;

beforeAll(async () => {
  const release = process.env['SKEIN_RECORD'] as Release | undefined;
  const { signal } = new AbortController();
  const folder = release ? await earlierRelease('build', release, { home: root, signal }) : root;
  build = await RunningBuild.start(folder);
  if (release) await recordReleased(build, folder);
});
afterAll(() => build?.stop());

describe('a program that uses the command line', () => {
  it('creates a network, attaches endpoints and explains the path between them', async () => {
    const network = await build.told('network', 'create', 'cli', '--subnet', '10.91.0.0/24');
    expect(network).toMatchObject({ name: 'cli', vni: expect.any(Number) });
    const attached = await build.told('attach', 'cli', '--host', 'h1', '--name', 'db');
    expect(attached).toMatchObject({ name: 'db', host: 'h1', addresses: ['10.91.0.2/24'] });
    await build.told('endpoint', 'create', 'cli', '--host', 'h2', '--name', 'app');
    const { endpoints } = await build.told('endpoint', 'ls', 'cli');
    expect(endpoints.map(({ name }: Json) => name).sort()).toEqual(['app', 'db']);
    expect((await build.skein('explain', 'cli', 'app', 'db')).code).toBe(0);
    const holder = await build.told('address', 'show', '10.91.0.2');
    expect(JSON.stringify(holder)).toContain(attached.id);
    expect((await build.skein('detach', 'cli', 'app', '--yes')).code).toBe(0);
    expect((await build.skein('endpoint', 'rm', 'cli', 'db', '--yes')).code).toBe(0);
    expect((await build.skein('network', 'rm', 'cli', '--yes')).code).toBe(0);
  });

  it.each([
    [3, 'network_not_found', ['network', 'show', 'nothing']],
    [2, 'subnet_malformed', ['network', 'create', 'bad', '--subnet', '10.0.0.0/99']],
  ])('gets exit code %i and the code %s after a failure', async (exitCode, code, args) => {
    const { code: ended, stdout, stderr } = await build.skein(...args, '--json');
    expect(ended).toBe(exitCode);
    expect(stdout + stderr).toContain(code);
  });
});

describe('a program that uses REST', () => {
  const path = '/v1/networks/rest/endpoints';

  it('attaches, repeats, lists and detaches', async () => {
    const subnets = [{ cidr: '10.92.0.0/24' }];
    const made = await build.rest('POST', '/v1/networks', { name: 'rest', subnets });
    expect(made).toMatchObject({ status: 201, body: { name: 'rest', subnets } });
    const once = { 'idempotency-key': 'first' };
    const attach = () => build.rest('POST', `${path}?wait=5000`, { host: 'h1', name: 'a' }, once);
    const { status, body: endpoint } = await attach();
    expect(status).toBe(201);
    expect(endpoint).toMatchObject({
      host: 'h1',
      name: 'a',
      network: 'rest',
      state: 'live',
      addresses: ['10.92.0.2/24'],
      aliases: [],
      labels: {},
      behind: expect.any(Array),
      revision: expect.any(Number),
    });
    expect((await attach()).body.id).toBe(endpoint.id);
    const endpoints = [{ host: 'h2', name: 'b' }, { host: 'h3' }];
    const batch = await build.rest('POST', `${path}:batch`, { endpoints });
    expect(batch).toMatchObject({ status: 201, body: { behind: expect.any(Array), faults: [] } });
    const page = await build.rest('GET', `${path}?limit=2`);
    expect(page.body).toMatchObject({ cursor: expect.any(String), revision: expect.any(Number) });
    expect(page.body.endpoints).toHaveLength(2);
    const detached = await build.rest('DELETE', `${path}/a`);
    expect(detached).toMatchObject({ status: 200, body: { revision: expect.any(Number) } });
  });

  it.each([
    [404, 'endpoint_not_found', 'GET', `${path}/nobody`, undefined],
    [404, 'network_not_found', 'GET', '/v1/networks/nothing', undefined],
    [409, 'network_name_taken', 'POST', '/v1/networks', { name: 'rest' }],
    [400, 'invalid_request', 'POST', path, { hots: 'h1' }],
  ])('gets %i and %s after a failure', async (status, code, method, where, body) => {
    expect(await build.rest(method, where, body)).toMatchObject({
      status,
      body: { status, code, title: expect.any(String), detail: expect.any(String) },
    });
  });
});

describe('a program that uses plain JSON over NATS', () => {
  it('creates, attaches and allocates, and gets the events', async () => {
    const heard: string[] = [];
    const events = build.nats.subscribe('skein.v1.event.>', {
      callback: (_, { subject }) => void heard.push(subject),
    });
    await build.nats.flush();
    const subnets = [{ cidr: '10.93.0.0/24' }];
    const network = { network: 'nats' };
    const made = await build.ask('skein.v1.ipam.create-network', { name: 'nats', subnets });
    expect(made).toMatchObject({ revision: expect.any(Number) });
    const attached = await build.ask('skein.v1.registry.create-endpoints', {
      ...network,
      endpoints: [{ host: 'h1', name: 'a' }],
    });
    expect(attached).toMatchObject({ endpoints: [{ name: 'a', host: 'h1' }], faults: [] });
    const requests = [{ endpointId: 'own', host: 'h1' }];
    const allocated = await build.ask('skein.v1.ipam.allocate', { ...network, requests });
    expect(allocated.allocations[0]).toMatchObject({ endpointId: 'own' });
    const released = { ...network, endpointIds: ['own'] };
    expect((await build.ask('skein.v1.ipam.release', released)).error).toBeUndefined();
    const detached = { ...network, endpoint: 'a' };
    expect((await build.ask('skein.v1.registry.delete-endpoint', detached)).error).toBeUndefined();
    expect((await build.ask('skein.v1.ipam.delete-network', network)).error).toBeUndefined();
    const expected = [
      'network.created',
      'endpoint.attached',
      'endpoint.detached',
      'network.deleted',
    ];
    const subjects = expected.map((name) => `skein.v1.event.${name}`);
    await eventually(() => expect(heard).toEqual(expect.arrayContaining(subjects)));
    events.unsubscribe();
  });

  it('gets the code of a failure in a header', async () => {
    const answer = await build.ask('skein.v1.registry.get-host', { host: 'nobody' });
    expect(answer).toMatchObject({ error: 'host_not_found', message: expect.any(String) });
  });
});

describe('the interface of the last release', () => {
  it('still exists for each role, and no request has new required fields', async () => {
    const released = readReleased();
    const settings = released.flatMap((line) => /^setting [\w-]+ (\w+)$/.exec(line)?.[1] ?? []);
    const subjects = released.flatMap((line) => /^role viewer nats (.+)/.exec(line)?.[1] ?? []);
    const present = await interfaceOf(build, settings);
    for (const line of await viewerLines(build, subjects)) present.add(line);
    const isThere = (line: string) => present.has(line) || present.has(line.replace('>!', '>'));
    const gone: string[] = [];
    for (const line of released.filter((each) => !isThere(each))) {
      // The help names one alias of a command; others work as well.
      const [, ...words] = line.split(' ');
      const command = words.filter((word) => !word.startsWith('--'));
      if (line.startsWith('cli ') && !present.has(line))
        for (const found of await commandLines(build, command)) present.add(found);
      if (!present.has(line)) gone.push(line);
    }
    expect(gone).toEqual([]);
    const known = new Set(released);
    const knownRequest = (line: string) => known.has(line.replace(/ >.*/, '')) && isForUsers(line);
    const needed = [...present].filter((line) => line.includes(' >!') && knownRequest(line));
    // A field that is required only within an optional one breaks no program.
    const isNew = (line: string) => !known.has(line) && !/[.[]/.test(line.split(' >! ')[1] ?? '');
    expect(needed.filter(isNew)).toEqual([]);
  }, 600_000);
});
