// A host makes its key when its first container joins an encrypted network, and must publish it.

import { expect, it } from '@jest/globals';
import { updateNetworkContract } from '@skein/contracts';
import { lostBetween, pluggedOn } from '../system/reach';
import { natsName } from '../system/simulated-nats';
import { Scenario } from './scenario';

let cluster: Scenario;

/** Starts a container on h2. `disturb` is called when h2 has made its key. */
async function joinWhile(disturb: () => void): Promise<void> {
  cluster = await Scenario.start([29, 29]);
  await cluster.ask(updateNetworkContract, { network: 'n1', change: { encrypted: true } });
  await cluster.run(cluster.host('h1'), { name: 'db' });
  await cluster.wait(2_000);
  const { disk } = cluster.host('h2');
  const save = disk.saveKeys.bind(disk);
  disk.saveKeys = (keys) => {
    disk.saveKeys = save;
    save(keys);
    disturb();
  };
  await cluster.run(cluster.host('h2'), { name: 'app' });
}

function loseMessages(): void {
  cluster.nats.network.cut('h2', natsName);
  cluster.simulation.queue.after(20, () => cluster.nats.network.heal('h2', natsName));
}

function loss(): string | null {
  const [from, to] = ['h2', 'h1'].map((host) => pluggedOn(cluster.host(host))[0]);
  return from && to ? lostBetween(cluster.hosts, from, to) : 'no interface';
}

it('a container has its network at its start, although the first message with the key is lost', async () => {
  await joinWhile(loseMessages);
  expect(loss()).toBeNull();
});

it('a host whose key no manager has taken gets its traffic when a manager is back', async () => {
  await joinWhile(() => {
    loseMessages();
    // The second attempt.
    cluster.simulation.queue.after(1_490, loseMessages);
  });
  cluster.turnManagersOff();
  await cluster.wait(20_000);
  expect(loss()).toContain('the key');
  await cluster.endOutage();
  expect(loss()).toBeNull();
});
