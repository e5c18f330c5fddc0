import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from '@jest/globals';
import type { ContainerSummary } from './engine-api';
import { StartingContainers, type StartingContainersOptions } from './starting-containers';

type Api = StartingContainersOptions['api'];

const many = Array.from({ length: 40 }, (_, at) => `c${at}`);
const states = {
  a: 'exited',
  b: 'restarting',
  running: 'running',
  fresh: 'created',
  ...Object.fromEntries(many.map((name) => [name, 'exited'])),
};

/** An engine that does not answer inspections of the `locked` containers. */
function engine(locked: readonly string[]): Api {
  return {
    listed: async ({ id, status }) => {
      await turn();
      return Object.entries(states)
        .filter(([Id, State]) => id?.includes(Id) ?? status?.includes(State))
        .map(([Id, State]) => ({ Id, State, Names: ['/web/link', `/${Id}`] }) as ContainerSummary);
    },
    untilUnlocked: (id) => (locked.includes(id) ? new Promise(() => undefined) : Promise.resolve()),
  };
}

async function found(api: Api, isThorough = false): Promise<string[] | undefined> {
  const known = ['a', 'b', 'running', ...many].map((name) => ({ name }));
  const starting = new StartingContainers({ api, isEngineUp: () => true });
  const locked = await starting.find(known, isThorough);
  return locked === 'booting' ? [locked] : locked?.map(({ name }) => name);
}

it.each([
  ['the one stopped container that is locked', ['a'], ['a']],
  ['a container that its policy restarts', ['b'], ['b']],
  ['a container that has stopped long ago', ['c39'], ['c39']],
  ['none if no container is locked', [], []],
  ['both if two containers start at once', ['a', 'b'], ['a', 'b']],
  ['also a new container that starts', ['a', 'fresh'], ['a', 'fresh']],
  ['no running container', ['running'], []],
])('finds %s', async (_, locked, names) => {
  expect(await found(engine(locked))).toEqual(names);
});

it('goes on after the first find only if it is asked to', async () => {
  expect(await found(engine(['a', 'c39']))).toEqual(['a']);
  expect(await found(engine(['a', 'c39']), true)).toEqual(['a', 'c39']);
});

it('says so if the engine does not answer', async () => {
  const listed = (): Promise<never> => Promise.reject(new Error('timed out'));
  expect(await found({ ...engine([]), listed })).toBeUndefined();
});
