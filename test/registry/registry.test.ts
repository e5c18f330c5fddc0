// The registry in its own process, with a real store, a real ipam and simulated agents.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { connect } from '@nats-io/transport-node';
import {
  addressHistoryContract,
  createEndpointsContract,
  createNetworkContract,
  deleteEndpointContract,
  eventsContract,
  explainContract,
  getHostContract,
  getNetworkContract,
  listEndpointsContract,
  removeHostContract,
  type ReplyOf,
} from '@skein/contracts';
import { memoryOf } from '@skein/local-cluster';
import type { Messenger } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { RegistryStack, type SimulatedAgent } from './registry-stack';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: RegistryStack;
let messenger: Messenger;
let h1: SimulatedAgent;
let h2: SimulatedAgent;
let h3: SimulatedAgent;

beforeAll(async () => {
  stack = await RegistryStack.start();
  messenger = stack.messenger;
  h1 = await stack.agent('h1', 1);
  h2 = await stack.agent('h2', 2);
  h3 = await stack.agent('h3', 3);
  const patient = { retryUnavailable: true };
  await messenger.request(createNetworkContract, { name: 'web' }, patient);
});

afterAll(() => stack?.stop());

function attach(
  host: string,
  fields: object = {},
): Promise<ReplyOf<typeof createEndpointsContract>> {
  const endpoints = [{ host, ...fields }];
  return messenger.request(createEndpointsContract, { network: 'web', endpoints });
}

async function stateOf(host: string): Promise<string> {
  return (await messenger.request(getHostContract, { host }, { retryUnavailable: true })).state;
}

/** Ids of the registry replicas that answer the PING of NATS services. */
async function listed(): Promise<string[]> {
  const people = await connect({ servers: stack.natsUrl });
  const answers = await people.requestMany('$SRV.PING.registry', '', {
    strategy: 'timer',
    maxWait: 500,
  });
  const ids: string[] = [];
  for await (const answer of answers) ids.push(answer.json<{ id: string }>().id);
  await people.close();
  return ids;
}

describe('registry', () => {
  it('updates exactly the hosts of a network before an attach returns', async () => {
    const first = await attach('h1', { name: 'a' });
    const second = await attach('h2', { name: 'b' });
    expect([...first.behind, ...second.behind]).toEqual([]);
    for (const agent of [h1, h2]) {
      expect(agent.share.endpoints.map(({ name }) => name).sort()).toEqual(['a', 'b']);
    }
    expect(h3.share.networks).toEqual([]);
  });

  it('explains the path between two endpoints', async () => {
    const request = { network: 'web', from: 'a', to: 'b' };
    const explained = await messenger.request(explainContract, request);
    expect(explained.steps.filter(({ ok }) => !ok)).toEqual([]);
    expect(explained.ok).toBe(true);
  });

  it('handles two hundred concurrent attaches', async () => {
    const startedAt = performance.now();
    const hosts = ['h1', 'h2', 'h3'];
    const attached = await Promise.all(
      Array.from({ length: 200 }, (_, index) => attach(hosts[index % 3]!, { name: `e${index}` })),
    );
    const seconds = (performance.now() - startedAt) / 1_000;
    process.stderr.write(`200 attaches: ${seconds.toFixed(2)} s\n`);
    const addresses = attached.flatMap(({ endpoints }) => endpoints.flatMap((e) => e.addresses));
    expect(new Set(addresses).size).toBe(200);
    expect(attached.flatMap(({ behind }) => behind)).toEqual([]);
    for (const agent of [h1, h2, h3]) expect(agent.share.endpoints).toHaveLength(202);
    const { residentKib } = memoryOf(stack.pid('registry-1'));
    process.stderr.write(`resident: ${(residentKib / 1_024).toFixed(0)} MiB\n`);
  });

  it('returns the history of an address', async () => {
    const { endpoints } = await attach('h1', { name: 'brief' });
    const [endpoint] = endpoints;
    const address = endpoint!.addresses[0]!.split('/')[0]!;
    const request = { network: 'web', endpoint: 'brief' };
    const { revision } = await messenger.request(deleteEndpointContract, request);
    const now = await messenger.request(addressHistoryContract, { address });
    expect(now.past[0]).toMatchObject({ endpointName: 'brief', network: 'web', host: 'h1' });
    const then = await messenger.request(addressHistoryContract, {
      address,
      atRevision: revision - 1,
    });
    expect(then.holders[0]).toMatchObject({ endpointId: endpoint!.id });
    await expect(
      messenger.request(addressHistoryContract, { address: '192.0.2.200' }),
    ).rejects.toMatchObject({ code: 'address_not_found' });
  });

  it('returns past events from a revision on', async () => {
    const request = { from: 1, prefix: 'endpoint.', limit: 1_000 };
    const { events } = await messenger.request(eventsContract, request);
    const last = events.at(-1);
    expect(last).toMatchObject({ type: 'endpoint.detached', body: { name: 'brief' } });
    const rest = { ...request, from: last!.revision };
    expect((await messenger.request(eventsContract, rest)).events).toHaveLength(1);
  });

  it('pages through endpoints', async () => {
    const names: string[] = [];
    for (let cursor: string | undefined; ;) {
      const request = { network: 'web', limit: 60, ...(cursor === undefined ? {} : { cursor }) };
      const page = await messenger.request(listEndpointsContract, request);
      names.push(...page.endpoints.map(({ name }) => name));
      cursor = page.cursor;
      if (cursor === undefined) break;
    }
    expect(names).toHaveLength(202);
    expect(new Set(names).size).toBe(202);
  });

  it('commits a silent host as down if others report it dead, and as up when it returns', async () => {
    await h3.kill();
    for (const agent of [h1, h2]) agent.dead = ['h3'];
    await eventually(async () => expect(await stateOf('h3')).toBe('down'), 10_000);
    await eventually(
      () => expect(h1.share.hosts.find(({ id }) => id === 'h3')?.live).toBe(false),
      10_000,
    );
    await expect(attach('h3')).rejects.toMatchObject({ code: 'host_not_up' });
    expect((await attach('h1', { name: 'while-away' })).behind).toEqual([]);
    for (const agent of [h1, h2]) agent.dead = [];
    await h3.start();
    await eventually(
      () => expect(h1.share.hosts.find(({ id }) => id === 'h3')?.live).toBe(true),
      10_000,
    );
    await eventually(() => expect(h3.share.endpoints).toHaveLength(203), 10_000);
  });

  it('continues after a crash without repeated pushes or gaps in the history', async () => {
    const pushes = h1.pushes;
    await stack.restart('registry-1');
    await eventually(async () => expect(await stateOf('h1')).toBe('up'), 10_000);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    expect(h1.pushes).toBe(pushes);
    await attach('h1', { name: 'after-crash' });
    const request = { from: 1, prefix: 'history.' };
    expect((await messenger.request(eventsContract, request)).events).toEqual([]);
  });

  it('is replaced by a standby', async () => {
    await stack.registry('registry-2');
    expect((await listed()).sort()).toEqual(['registry-1', 'registry-2']);
    await eventually(async () => expect(await stateOf('h1')).toBe('up'), 10_000);
    await stack.terminate('registry-1');
    const startedAt = performance.now();
    const patient = { retryUnavailable: true };
    const view = await messenger.request(getNetworkContract, { network: 'web' }, patient);
    process.stderr.write(`standby: ${(performance.now() - startedAt).toFixed(0)} ms\n`);
    expect(view.endpoints).toBe(204);
    expect((await attach('h2', { name: 'by-standby' })).behind).toEqual([]);
    const history = await messenger.request(eventsContract, { from: 1, prefix: 'network.' });
    expect(history.events.map(({ type }) => type)).toEqual(['network.created']);
    expect(stack.isRunning('registry-2')).toBe(true);
  });

  it('removes a host that is down, with its endpoints', async () => {
    await expect(messenger.request(removeHostContract, { host: 'h3' })).rejects.toMatchObject({
      code: 'host_in_use',
    });
    await h3.kill();
    for (const agent of [h1, h2]) agent.dead = ['h3'];
    await eventually(async () => expect(await stateOf('h3')).toBe('down'), 20_000);
    const { releasedEndpoints } = await messenger.request(removeHostContract, { host: 'h3' });
    expect(releasedEndpoints).toBe(66);
    await eventually(() => h1.share.hosts.every(({ id }) => id !== 'h3'), 10_000);
    await expect(stateOf('h3')).rejects.toMatchObject({ code: 'host_not_found' });
  });
});
