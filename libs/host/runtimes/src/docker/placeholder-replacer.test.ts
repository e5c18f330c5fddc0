// An agent is killed before or after each call that a replacement makes, and the next one continues from the saved state.

import { silentLogger } from '@skein/messaging';
import { expect, it } from '@jest/globals';
import { web } from '../../test/simulated-registry';
import type { EngineApi } from './engine-api';
import { PlaceholderReplacer } from './placeholder-replacer';
import {
  PluginState,
  PluginStateJournal,
  readPluginState,
  type EngineNetwork,
  type NetworkObject,
} from './plugin-core';

const placeholder: EngineNetwork = {
  id: 'old',
  name: 'shop_default',
  driver: 'skein',
  addressDriver: 'default',
  internal: false,
  options: {},
  labels: {},
  subnets: [],
};
const network = { ...web, labels: {} };
const settingsOf = (id: string): object => ({ Aliases: [`alias-${id}`] });

class Engine {
  objects = [{ id: 'old', name: placeholder.name }];
  /** The running containers, each with its connection. */
  readonly containers = new Map<string, { objectId: string; settings: object } | null>(
    ['c1', 'c2'].map((id) => [id, { objectId: 'old', settings: settingsOf(id) }]),
  );

  readonly api = {
    networks: () => this.objects,
    listed: () =>
      [...this.containers].map(([Id, connection]) => ({
        Id,
        State: 'running',
        NetworkSettings: { Networks: connection ? [{ NetworkID: connection.objectId }] : [] },
      })),
    connections: (id: string) => {
      const connection = this.containers.get(id);
      if (connection === undefined) return null;
      return connection === null ? {} : { [placeholder.name]: connection.settings };
    },
    disconnect: (_name: string, id: string) => this.containers.set(id, null),
    removeNetwork: (id: string) => (this.objects = this.objects.filter((each) => each.id !== id)),
    createNetwork: ({ Name }: NetworkObject) => this.objects.push({ id: 'new', name: Name }),
    connect: (_name: string, id: string, settings: object) =>
      this.containers.set(id, { objectId: this.objects[0]!.id, settings }),
  };
}

/** Runs one pass of an agent, which is killed at this moment. Returns its saved state, and whether it was killed. */
async function runAgent(engine: Engine, saved: string, killAt = Infinity) {
  const pluginState = readPluginState(saved);
  let moments = 0;
  const { promise: killed, resolve: kill } = Promise.withResolvers<void>();
  const passes = async (): Promise<void> => {
    if ((moments += 1) < killAt) return;
    kill();
    await new Promise(() => undefined);
  };
  const calls = Object.entries(engine.api).map(([name, call]) => [
    name,
    async (...args: unknown[]) => {
      await passes();
      const answer = (call as (...args: unknown[]) => unknown)(...args);
      await passes();
      return answer;
    },
  ]);
  const replacer = new PlaceholderReplacer({
    api: Object.fromEntries(calls) as EngineApi,
    pluginState,
    mustSave: () => void (saved = new PluginStateJournal().whole(pluginState)),
    logger: silentLogger,
  });
  const pass = async (): Promise<void> => {
    if (engine.objects.some(({ id }) => id === 'old')) await replacer.replace(placeholder, network);
    await replacer.complete('old');
  };
  await Promise.race([pass(), killed]);
  return { saved, wasKilled: moments >= killAt };
}

const empty = new PluginStateJournal().whole(new PluginState());

it('ends with one object and every container connected as before, wherever two agents are killed', async () => {
  let first = 0;
  for (let wasKilled = true; wasKilled;) {
    first += 1;
    for (let second = 1; second < 30; second += 1) {
      const engine = new Engine();
      const run = await runAgent(engine, empty, first);
      ({ wasKilled } = run);
      const { saved } = await runAgent(engine, (await runAgent(engine, run.saved, second)).saved);
      expect({ first, second, objects: engine.objects, on: [...engine.containers] }).toEqual({
        first,
        second,
        objects: [{ id: 'new', name: placeholder.name }],
        on: ['c1', 'c2'].map((id) => [id, { objectId: 'new', settings: settingsOf(id) }]),
      });
      expect(readPluginState(saved).replacements.size).toBe(0);
    }
  }
  expect(first).toBeGreaterThan(20);
});

it('leaves out a container that was removed while no agent ran', async () => {
  const engine = new Engine();
  const { saved } = await runAgent(engine, empty, 15);
  expect(engine.objects).toEqual([]);
  engine.containers.delete('c1');
  await runAgent(engine, saved);
  expect([...engine.containers]).toEqual([['c2', { objectId: 'new', settings: settingsOf('c2') }]]);
});
