// The advice while hosts are promoted, demoted and lost, until the last manager leaves.

import { joinCommandIn } from '../host-setup';
import { demandWithout, type Reader, type Story } from './reader';

const hasNoSecrets = 'test ! -e /etc/skein/manager-secrets.json';

/** Another program takes the port of NATS after the checks of `join`, so the promotion fails. */
async function failToPromote(reader: Reader, join: string): Promise<string> {
  const script = 'until [ -e /etc/skein/host.json ]; do sleep 0.1; done; busybox httpd -fp 4222';
  await reader.run('h2', `systemd-run --collect --unit other sh -c '${script}'`);
  return reader.refused('h2', join, 'has joined, but is not a manager');
}

export const managers: Story = {
  async init(reader) {
    await reader.addMachines('h1', 'h2', 'h3');
    await reader.skein('init');
  },

  async 'token-for-workers'(reader) {
    const withWorkerToken = `skein join ${await reader.newToken()} --manager --dry-run`;
    const refusal = await reader.refused('h2', withWorkerToken);
    const step = 'joining/join-service: skein host token create --manager';
    const join = joinCommandIn(await reader.follow('h1', { [step]: refusal }));
    await failToPromote(reader, join);
    await reader.untilPrints('h3', join, 'join_token_used_up');
    await reader.refused('h3', withWorkerToken, 'only for workers');
  },

  async 'leave-while-promoted'(reader) {
    const refusal = await reader.refused('h2', 'skein leave', 'is a manager');
    await reader.follow('h1', { 'managers/managers: skein host demote': refusal });
    await reader.run('h2', 'skein leave; systemctl stop other');
    await reader.untilHosts('h1 up manager');
  },

  async promote(reader) {
    const join = joinCommandIn(await reader.skein('host token create --manager'));
    const failure = await failToPromote(reader, join);
    await reader.run('h2', 'systemctl stop other');
    const two = await reader.follow('h1', { 'setup/own-promotion: skein host promote': failure });
    await reader.untilHosts('h1 up manager, h2 up manager');

    const ofInit = await reader.refused('h3', 'skein init --manager h3=192.0.2.3');
    await reader.join('h3');
    const messages = {
      'host/host-role: skein host promote': two,
      'setup/init: skein host promote': ofInit,
      'controllers/cluster.controller: skein host promote': await reader.refused(
        'h1',
        'skein cluster add h3',
      ),
    };
    demandWithout('two managers', await reader.follow('h1', messages, { HOST: 'h3' }));
    await reader.untilPrints('h1', 'skein cluster status', '3 of 3 voters alive');
  },

  async 'lost-manager'(reader) {
    await reader.setLink('h3', 'down');
    await reader.untilHosts('h1 up manager, h2 up manager, h3 down manager');
    const refusal = await reader.refused('h1', 'skein cluster remove h3 --yes');
    const warning = await reader.follow('h1', {
      'controllers/cluster.controller: skein host remove': refusal,
      'host/host-role: skein host remove': await reader.skein('host demote h3'),
    });
    await reader.untilHosts('h1 up manager, h2 up manager');

    await reader.setLink('h3', 'up');
    await reader.run('h3', 'systemctl restart skein-agent');
    const status = await reader.untilPrints('h3', 'skein status', 'was removed from the cluster');
    await reader.follow('h3', { 'joining/unknown-key: skein leave': status });
    await reader.demandClean('h3');

    await reader.untilPrints('h1', 'skein doctor', 'was a manager');
    await reader.demandNewAdminToken(() =>
      reader.follow('h1', { 'host/host: skein cluster rotate-secrets --all': warning }),
    );
    demandWithout('was a manager', await reader.untilPrints('h1', 'skein doctor', ''));
  },

  async demote(reader) {
    await reader.follow('h1', {
      'setup/leave: skein host demote': await reader.refused('h2', 'skein leave'),
      'controllers/cluster.controller: skein host demote': await reader.refused(
        'h1',
        'skein cluster demote h2',
      ),
    });
    await reader.run('h2', `${hasNoSecrets}; skein leave`);
    await reader.untilHosts('h1 up manager');
  },

  async 'only-manager'(reader) {
    await reader.join('h2');
    const refusal = await reader.refused('h1', 'skein host demote h1');
    await reader.follow('h1', { 'managers/managers: skein host promote': refusal }, { HOST: 'h2' });
    await reader.run('h1', `skein host demote h1; ${hasNoSecrets}`);
    reader.manager = 'h2';
    await reader.untilHosts('h1 up, h2 up manager');
  },

  async 'deleted-cluster'(reader) {
    const note = await reader.skein('leave --force --yes');
    await reader.follow('h1', { 'setup/leave: skein leave --force': note });
    await reader.demandClean('h1');
  },
};
