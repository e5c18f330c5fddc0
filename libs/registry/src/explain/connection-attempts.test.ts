// Attempts whose hosts cannot all trace. The real traces are in
// test/stack/explain-connect.trial.test.ts.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { SkeinError, type TracedPlace } from '@skein/contracts';
import { context, World } from '../../test/world';

let world: World;
let asked: string[];
let silentHost: string | undefined;

const request = { state: 'left', address: '192.0.2.2', port: 4_789, isInVxlan: true } as const;
const places: TracedPlace[] = [{ namespace: 'host', name: 'h1', request }];

beforeEach(async () => {
  world = await World.open();
  [asked, silentHost] = [[], undefined];
  world.askAgent = async ({ verb }, _, { instance } = {}) => {
    if (/trace/.test(verb)) asked.push(`${instance} ${verb}`);
    if (instance === silentHost || !/trace/.test(verb)) throw new SkeinError('unavailable', 'none');
    return { places, elapsedMs: 3_500, error: 'ETIMEDOUT' } as never;
  };
});

afterEach(() => world.close());

async function attempt() {
  await world.network('n1', 'web', { policy: 'allow' });
  for (const host of ['h1', 'h2']) {
    await world.host(host, { features: ['policy'] });
    const endpoint = { network: 'web', host, endpointId: `e-${host}`, waitMs: 300 };
    const sandbox = { netns: '/run/netns/a' };
    await world.domain.ownEndpoints.attach({ ...endpoint, sandbox }, context());
  }
  const question = { network: 'web', from: 'e-h1', to: 'e-h2', port: 80, by: 'ann', client: '::1' };
  return (await world.domain.attempts.attempt(question, context())).connection;
}

it('names the host of the target if its agent does not answer', async () => {
  silentHost = 'h2';
  expect((await attempt()).gaps).toEqual(['Host h2 has not traced it: its agent does not answer']);
});

it('tells a stopped container and one that shares a network from a mistyped name', async () => {
  await attempt();
  const { ownEndpoints, attempts, explainer } = world.domain;
  const own = { network: 'web', host: 'h1', endpointId: 'e-cache', waitMs: 0 };
  const container = { runtime: 'docker', id: 'c0ffee' } as const;
  await ownEndpoints.attach({ ...own, name: 'cache', container }, context());
  await world.stop('e-cache');
  const asked = { network: 'web', to: 'e-h2', port: '80', by: 'ann', client: '::1' };
  const stopped = 'The container cache on h1 is stopped';
  await expect(attempts.attempt({ ...asked, from: 'cache' }, context())).rejects.toThrow(stopped);
  await expect(attempts.attempt({ ...asked, from: 'sidecar' }, context())).rejects.toThrow(
    'network_mode',
  );
  const toStopped = explainer.explain({ network: 'web', from: 'e-h1', to: 'Cache' }, context());
  await expect(toStopped).rejects.toThrow(stopped);
});
