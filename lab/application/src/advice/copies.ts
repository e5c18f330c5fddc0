// The advice for machines that boot with a copy of the disk of a worker, or of the only manager.

import { demandEqual, soon } from '../checks';
import { addressOf, type HostId } from '../hosts';
import { demandWithout, type Reader, type Story } from './reader';

async function bootCopy({ hosts }: Reader, original: HostId, copy: HostId): Promise<void> {
  await hosts.copyDisk(original, copy);
  await hosts.boot(copy);
}

const moveTo = (machine: HostId): string => `join --address ${addressOf(machine)}`;

function refusedMove(reader: Reader, machine: HostId): Promise<string> {
  return reader.refused(machine, `skein ${moveTo(machine)}`, 'on another machine');
}

function untilWorkerIsOn(reader: Reader, machine: HostId): Promise<void> {
  return soon(async () => {
    const { state, vtep } = await reader.json<{ state: string; vtep: string }>('host show h2');
    demandEqual('h2', `${state} at ${vtep}`, `up at ${addressOf(machine)}`);
  });
}

export const copies: Story = {
  async init(reader) {
    await reader.addMachines('h1', 'h2');
    await reader.skein('init');
    await reader.join('h2');
  },

  async 'copy-of-worker'(reader) {
    await bootCopy(reader, 'h2', 'h3');
    await reader.follow('h3', {
      'table/access: skein leave --force': await reader.untilPrints('h3', 'skein status', 'copy'),
      'hosts/host-record: skein leave --force': await refusedMove(reader, 'h3'),
    });
    await reader.demandClean('h3');
    await reader.run('h3', `skein join ${await reader.newToken()} --host-id h3`);
    await reader.untilHosts('h1 up manager, h2 up, h3 up');
    await reader.run('h3', 'skein leave');
    await reader.hosts.destroy('h3');
  },

  async 'copy-of-manager'(reader) {
    await bootCopy(reader, 'h1', 'h3');
    const refusal = await reader.refused('h3', `skein init --address ${addressOf('h3')}`, 'clone');
    const printed = await reader.follow('h3', { 'setup/move: skein leave --force': refusal });
    // An operator who believed that would wipe the other hosts.
    demandWithout('The cluster is deleted', printed);
    await reader.demandClean('h3');
    await reader.run('h3', `skein join ${await reader.newToken()} --host-id h3 --dry-run`);
    await reader.untilHosts('h1 up manager, h2 up');
    await reader.hosts.destroy('h3');
  },

  async replacement(reader) {
    await bootCopy(reader, 'h2', 'h3');
    const refusal = await refusedMove(reader, 'h3');
    // A running agent would take the place by itself.
    await reader.run('h3', 'systemctl stop skein-agent');
    await reader.hosts.shutDown('h2');
    await reader.untilHosts('h1 up manager, h2 down');
    await reader.follow('h3', { 'hosts/host-record: skein join': refusal }, { join: moveTo('h3') });
    await untilWorkerIsOn(reader, 'h3');
  },

  async 'lost-original'(reader) {
    await reader.hosts.outside('umount "$world/h2/root"; rm -r "$world/h2"');
    await bootCopy(reader, 'h3', 'h2');
    await reader.run('h1', 'skein network create web; skein attach web --host h2');
    await reader.hosts.cutPower('h3');
    await reader.untilHosts('h1 up manager, h2 down');
    const refusal = await refusedMove(reader, 'h2');
    await reader.follow('h1', { 'hosts/host-record: skein host remove': refusal });
    await reader.join('h2');
    await untilWorkerIsOn(reader, 'h2');
  },
};
