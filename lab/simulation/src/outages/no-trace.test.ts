// An outage leaves no trace: the same commands, with and without a manager, give containers the
// same abilities meanwhile, and the same store afterwards.

import { expect, it } from '@jest/globals';
import { changePolicyContract, updateNetworkContract } from '@skein/contracts';
import { Random } from '../random';
import { abilitiesOf, storeOf } from './comparable-state';
import type { Container, ContainerSpec } from './docker/container';
import type { Engine } from './docker/engine';
import { Scenario } from './scenario';

const seed = Number(process.env['SKEIN_SEED'] ?? 1);

const checked = { 'skein.service.check': 'tcp:80' };
const published = { 'skein.publish': '8080:80' };
const specs: readonly (Partial<ContainerSpec> & { name: string })[] = [
  {
    name: 'web',
    aliases: ['www'],
    hostPort: 8_000,
    labels: { tier: 'front', ...published },
  },
  { name: 'pg', service: 'db', mac: '02:00:00:00:00:01', labels: { tier: 'back', ...checked } },
  {
    name: 'router',
    address: '10.1.0.40',
    labels: { 'skein.allow-address': '10.1.0.41,172.30.0.0/24' },
  },
  { name: 'legacy', isIpv6Disabled: true },
];

type Command = (engine: Engine, container: Container) => Promise<unknown>;

const commands: Readonly<Record<string, Command>> = {
  restart: (engine, container) => engine.restart(container),
  crash: (engine, container) => engine.crash(container),
  stop: (engine, container) => engine.stop(container),
  health: async (engine, container) => engine.setHealth(container, !container.isHealthy),
  listen: async (_, container) => (container.isListening = !container.isListening),
  recreate: (engine, container) => {
    const { spec } = container;
    const tier = spec.labels?.['tier'] === 'front' ? 'back' : 'front';
    return engine.recreate(container, { ...spec, labels: { ...spec.labels, tier } });
  },
};

async function startCluster(): Promise<Scenario> {
  const cluster = await Scenario.start([29, seed % 2 === 0 ? 29 : 26]);
  const rules = [
    { name: 'a', from: 'label:tier=front', to: 'db', ports: [5_432] },
    { name: 'b', from: 'any', to: 'api', ports: [80] },
  ];
  const change = { policy: 'deny', discovery: true, allowsAddressLabels: true } as const;
  await cluster.ask(changePolicyContract, { network: 'n1', rules });
  await cluster.ask(updateNetworkContract, { network: 'n1', change });
  // Only a manager changes a service's ports and checks. These two keep the labels in force.
  await cluster.run(cluster.host('h1'), { name: 'client', aliases: ['www'], labels: published });
  await cluster.run(cluster.host('h1'), { name: 'replica', service: 'db', labels: checked });
  for (const spec of specs) await cluster.run(cluster.host('h2'), spec);
  await cluster.wait();
  return cluster;
}

/** Each container gets each command once. Returns the facts after each round, and at the end. */
async function factsOfRun(hasManager: boolean): Promise<Set<string>> {
  const cluster = await startCluster();
  const { engine } = cluster.host('h2');
  const random = new Random(seed);
  const orders = specs.map(() => random.shuffle(Object.entries(commands)));
  const facts: string[] = [];
  if (!hasManager) cluster.turnManagersOff();
  for (const round of Object.keys(commands).keys()) {
    const due = orders.map((order) => order[round]!);
    for (const [at, [, command]] of due.entries())
      await cluster.finish(command(engine, engine.containers[at]!));
    await cluster.wait();
    facts.push(
      ...abilitiesOf(cluster).map((fact) => `after ${due.map(([name]) => name)}: ${fact}`),
    );
  }
  // The store must also end with the same record of a stopped container.
  for (const command of [commands['restart']!, commands['stop']!])
    await cluster.finish(command(engine, engine.containers[2]!)).then(() => cluster.wait());
  await cluster.endOutage();
  return new Set([...facts, ...abilitiesOf(cluster), ...storeOf(cluster)]);
}

it('gives containers the same abilities without a manager, and ends with the same store', async () => {
  const usual = await factsOfRun(true);
  const alone = await factsOfRun(false);
  const text = [...usual].join('\n');
  const abilities = ['allowedAddresses', 'listings', 'selectors', 'unready', 'sk-slots', '8080'];
  expect(abilities.filter((ability) => !text.includes(ability))).toEqual([]);
  const missing = [...usual].filter((fact) => !alone.has(fact));
  const surplus = [...alone].filter((fact) => !usual.has(fact));
  expect({ missing, surplus }).toEqual({ missing: [], surplus: [] });
});
