// P13 for a host that runs nothing in a network, with the production agent, plugin and registry.

import { describe, expect, it } from '@jest/globals';
import { SkeinError, updateHostContract, updateNetworkContract } from '@skein/contracts';
import { lostBetween, pluggedOn } from '../system/reach';
import type { Container } from './docker/container';
import { Scenario } from './scenario';

let cluster: Scenario;
let app: Container;

const trust = (host: string, zone: string | null) =>
  cluster.ask(updateHostContract, { host, change: { trustedLabels: { zone } } });

/** Returns the message of the refusal, if there is one. */
async function limitToTrusted(): Promise<string | undefined> {
  const request = { network: 'n1', change: { labels: { hosts: 'trusted:zone=a' } } };
  const asked = cluster.operator.messenger.request(updateNetworkContract, request).then(
    () => undefined,
    (thrown: unknown) => SkeinError.from(thrown).message,
  );
  await cluster.finish(asked);
  return asked;
}

/** The database runs on h1. `app` has run on h2. */
async function begin(end: 'stop' | 'remove'): Promise<void> {
  cluster = await Scenario.start([29, 29]);
  await cluster.ask(updateNetworkContract, { network: 'n1', change: { spares: 2 } });
  await trust('h1', 'a');
  await cluster.run(cluster.host('h1'), { name: 'db' });
  app = await cluster.run(cluster.host('h2'), { name: 'app' });
  await cluster.wait(2_000);
  expect(reachesDatabase(app)).toBe(true);
  await cluster.finish(cluster.host('h2').engine[end](app));
  await cluster.wait(2_000);
}

function reachesDatabase({ run }: Container): boolean {
  const from = pluggedOn(cluster.host('h2')).find(({ sandbox }) => sandbox === run?.sandbox);
  const to = pluggedOn(cluster.host('h1')).find(({ netns }) => netns === from?.netns);
  if (from === undefined || to === undefined) return false;
  return (lostBetween(cluster.hosts, from, to) ?? lostBetween(cluster.hosts, to, from)) === null;
}

async function startOnH2(end: 'stop' | 'remove'): Promise<Container> {
  // The operator has asked for this start to fail.
  cluster.checkers.keepsRunning.excuse(cluster.host('h2'));
  if (end === 'remove') return cluster.run(cluster.host('h2'), { name: 'job', isJob: true });
  await cluster.finish(cluster.host('h2').engine.start(app));
  return app;
}

async function demandExcluded(container: Container): Promise<void> {
  await cluster.wait(2_000);
  expect(reachesDatabase(container)).toBe(false);
  // The operator's command reaches h2 only now, and takes the container's interface away.
  if (container.run) cluster.checkers.keepsNetwork.unplugged.add(container.run);
  cluster.checkers.misinformed(cluster.host('h2'));
  cluster.turnManagersOn();
  await cluster.wait(20_000);
  expect(pluggedOn(cluster.host('h2'))).toEqual([]);
  const { state } = cluster.committed;
  const all = [...state.endpoints(), ...state.allKept()];
  expect(all.filter(({ host }) => host === 'h2')).toEqual([]);
}

async function loseManager(): Promise<void> {
  cluster.turnManagersOff();
  await cluster.wait(15_000);
}

it('a network is limited to trusted hosts once the stopped container is removed', async () => {
  await begin('stop');
  expect(await limitToTrusted()).toContain('remove the stopped containers on host-h2');
  await cluster.finish(cluster.host('h2').engine.remove(app));
  await cluster.wait(2_000);
  expect(await limitToTrusted()).toBeUndefined();
  await loseManager();
  await demandExcluded(await startOnH2('remove'));
});

it('a network is not limited while a host with spares is off', async () => {
  await begin('remove');
  cluster.turnOff(cluster.host('h2'));
  await cluster.wait(20_000);
  expect(await limitToTrusted()).toContain("run 'skein host remove host-h2'");
  await cluster.boot(cluster.host('h2'));
  await cluster.wait();
  expect(await limitToTrusted()).toBeUndefined();
  await loseManager();
  await demandExcluded(await startOnH2('remove'));
});

describe.each([
  ['a stopped container', 'stop'],
  ['only spares', 'remove'],
] as const)('a host with %s that loses its trusted label', (_, end) => {
  it('starts nothing in the network while the manager is off', async () => {
    await begin(end);
    await trust('h2', 'a');
    await limitToTrusted();
    await trust('h2', null);
    await loseManager();
    await demandExcluded(await startOnH2(end));
  });

  it('reaches no other host if it was off meanwhile, and boots without a manager', async () => {
    await begin(end);
    await trust('h2', 'a');
    await limitToTrusted();
    cluster.turnOff(cluster.host('h2'));
    await cluster.wait(20_000);
    await trust('h2', null);
    await loseManager();
    await cluster.boot(cluster.host('h2'));
    await cluster.wait();
    await demandExcluded(await startOnH2(end));
  });
});

it('a host that has lost its trusted label keeps a container only until that stops', async () => {
  await begin('stop');
  await trust('h2', 'a');
  await limitToTrusted();
  await startOnH2('stop');
  await trust('h2', null);
  await cluster.wait(2_000);
  expect(reachesDatabase(app)).toBe(true);
  await cluster.finish(cluster.host('h2').engine.stop(app));
  await cluster.wait(2_000);
  await loseManager();
  await demandExcluded(await startOnH2('stop'));
});
