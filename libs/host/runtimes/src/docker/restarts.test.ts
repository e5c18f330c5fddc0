import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import type { ShareEndpoint } from '@skein/contracts';
import { FormerAddresses } from '../former-addresses';
import type { ContainerSummary } from './engine-api';
import { Restarts, type RestartsOptions } from './restarts';

/** A timer ends once every inspection that can answer has answered. */
const time: Time = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  after: (_, action) => {
    void turn().then(action);
    return () => undefined;
  },
  soon: queueMicrotask,
};

const states = { a: 'exited', b: 'restarting', running: 'running', fresh: 'created' };

/** An engine that does not answer inspections of the `locked` containers. */
function engine(locked: readonly string[]): RestartsOptions['api'] {
  return {
    listed: async ({ id, status }) =>
      Object.entries(states)
        .filter(([Id, State]) => id?.includes(Id) ?? status?.includes(State))
        .map(([Id, State]) => ({ Id, State }) as ContainerSummary),
    lastStart: (id) => (locked.includes(id) ? new Promise(() => undefined) : Promise.resolve(null)),
  };
}

function restartsWith(api: RestartsOptions['api']): Restarts {
  const former = new FormerAddresses(time);
  const restarts = new Restarts({ api, former, time });
  for (const container of ['a', 'b', 'running']) {
    const endpoint = { networkId: 'web', addresses: ['10.1.0.5/24'] } as ShareEndpoint;
    former.noteDetached(`of-${container}`, endpoint);
    restarts.note(`of-${container}`, container);
  }
  return restarts;
}

it.each([
  ['the endpoint of the one stopped container that is locked', ['a'], 'of-a'],
  ['the endpoint of a container that its policy restarts', ['b'], 'of-b'],
  ['none if no container is locked', [], undefined],
  ['none if two containers start at once', ['a', 'b'], undefined],
  ['none if a new container starts too', ['a', 'fresh'], undefined],
  ['none for a running container', ['running'], undefined],
])('finds %s', async (_, locked, endpointId) => {
  expect((await restartsWith(engine(locked)).find('web'))?.id).toBe(endpointId);
});

it('finds an endpoint only in its network, and only once', async () => {
  const restarts = restartsWith(engine(['a']));
  expect(await restarts.find('other')).toBeUndefined();
  expect(await restarts.find('web')).toBeDefined();
  expect(await restarts.find('web')).toBeUndefined();
});

it('does not ask again about the same containers after the engine has failed', async () => {
  let lists = 0;
  const listed = async (): Promise<never> => {
    lists += 1;
    throw new Error('timed out');
  };
  const restarts = restartsWith({ ...engine([]), listed });
  expect([await restarts.find('web'), await restarts.find('web')]).toEqual([undefined, undefined]);
  expect(lists).toBe(1);
});
