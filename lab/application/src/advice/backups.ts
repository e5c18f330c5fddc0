// A cluster loses one manager, then its quorum, and then all managers.

import type { HostId } from '../hosts';
import type { Reader, Story } from './reader';

const FILE = '/root/backup';
const initFromBackup = `skein init --restore ${FILE} --recovery-key-file /root/recovery-key`;

async function replaceMachine(reader: Reader, host: HostId): Promise<void> {
  await reader.hosts.destroy(host);
  await reader.addMachines(host);
  await reader.hosts.outside(`cd "$world"; cp h1/root/root/[br]* ${host}/root/root`);
}

export const backups: Story = {
  async init(reader) {
    await reader.addMachines('h1', 'h2', 'h3');
    await reader.skein('init | grep skein-recovery- >/root/recovery-key');
    await reader.join('h2', '--manager');
    await reader.skein(`cluster backup ${FILE}`);
    await reader.join('h3', '--manager');
  },

  async restore(reader) {
    await reader.skein('network create newer');
    await replaceMachine(reader, 'h2');
    const refusal = await reader.refused('h1', initFromBackup, 'already a manager');
    const step = 'setup/restore-host: skein cluster restore';
    const printed = await reader.follow('h1', { [step]: refusal }, { FILE });
    await reader.refused('h1', 'skein network show newer', 'network_not_found');

    await reader.untilHosts('h1 up manager, h2 down manager');
    await reader.follow('h1', { 'cluster/restore-cluster: skein host remove': printed });
    await reader.follow('h3', { 'cluster/restore-cluster: skein leave --force': printed });
    await reader.demandClean('h3');
    await reader.join('h3', '--manager');
    await reader.untilHosts('h1 up manager, h3 up manager');
  },

  async recover(reader) {
    await reader.hosts.cutPower('h3');
    await reader.untilPrints('h1', 'skein cluster status', 'no_leader');
    const refusal = await reader.refused('h2', initFromBackup, 'still runs');
    const next = await reader.follow('h1', {
      'setup/restore-host: skein cluster recover': refusal,
    });
    await reader.untilHosts('h1 up manager, h3 down manager');
    await reader.follow('h1', { 'cluster/recover: skein host remove': next }, { HOST: 'h3' });
    await reader.untilHosts('h1 up manager');
    await reader.skein('network create web');
  },

  async 'all-lost'(reader) {
    await reader.hosts.cutPower('h1');
    reader.manager = 'h2';
    const warning = await reader.run('h2', initFromBackup);
    const rotate = reader.advice({
      'backup/restore-protections: skein cluster rotate-secrets --all': warning,
    });
    await reader.untilHosts('h1 down manager, h2 up manager');
    const refusal = await reader.refused('h2', rotate, 'would be locked out: h1');
    const step = 'cluster/replace-secrets: skein host remove';
    await reader.follow('h2', { [step]: refusal }, { HOST: 'h1' });
    await reader.demandNewAdminToken(() => reader.run('h2', rotate));
    await reader.untilHosts('h2 up manager');
  },
};
