// A first manager, and a worker whose joins fail, and which is then removed several times.

import { demandEqual } from '../checks';
import { demandWithout, type Reader, type Story } from './reader';

const dropIn = '/run/systemd/system/skein-agent.service.d';
const changeAgent = (settings: string): string =>
  `mkdir -p ${dropIn}; printf '[Service]\\n${settings}\\n' >${dropIn}/fault.conf
   systemctl daemon-reload`;
const repairAgent = `rm -r ${dropIn}; systemctl daemon-reload`;

/** The agent cannot start, and a mount keeps `join` from undoing its changes. */
async function failToUndo(reader: Reader): Promise<string> {
  const busy = '/var/cache/skein-cli/busy';
  await reader.run(
    'h2',
    `${changeAgent('ExecStartPre=false')}; mount --mkdir -t tmpfs tmpfs ${busy}`,
  );
  const join = `skein join ${await reader.newToken()}`;
  return reader
    .refused('h2', join, 'could not be undone')
    .finally(() => reader.run('h2', `${repairAgent}; umount ${busy}`));
}

/** Removes h2 while it runs, and lets it reach the cluster again. */
async function removeWorker(reader: Reader): Promise<void> {
  await reader.setLink('h2', 'down');
  await reader.untilHosts('h1 up manager, h2 down');
  await reader.skein('host remove h2 --yes');
  await reader.setLink('h2', 'up');
}

async function untilToldOfRemoval(reader: Reader): Promise<string> {
  await reader.run('h2', 'systemctl restart skein-agent');
  return reader.untilPrints('h2', 'skein status', 'was removed from the cluster');
}

export const joining: Story = {
  async init(reader) {
    await reader.addMachines('h1', 'h2');
    const note = await reader.untilPrints('h1', 'skein status', 'no cluster');
    await reader.run('h1', 'dpkg --remove wireguard-go');
    await reader.follow('h1', { 'local/target-note: skein init': note });
    await reader.untilHosts('h1 up manager');
  },

  async 'no-wireguard'(reader) {
    // The hosts share the kernel of this machine, and cannot do without a module that it has.
    if ((await reader.hosts.try('h1', 'unshare -n ip link add wg type wireguard')).code === 0)
      return void reader.followed.push('not run: this kernel has WireGuard');
    const warning = await reader.skein('init --encrypted');
    const attach = (network: string): string =>
      `skein network create ${network}; skein attach ${network} --host h1`;
    await reader.refused('h1', attach('first'), 'ncrypt');
    await reader.follow('h1', {
      'setup/network-defaults: skein cluster defaults --no-encrypted': warning,
    });
    await reader.run('h1', attach('second'));
  },

  async 'failed-undo'(reader) {
    const failure = await failToUndo(reader);
    await reader.follow('h2', { 'install/life-cycle: skein leave --force': failure });
    await reader.demandClean('h2');
  },

  async interrupted(reader) {
    await failToUndo(reader);
    const refusal = await reader.refused('h2', 'skein init --dry-run', 'interrupted');
    await reader.follow('h2', { 'install/life-cycle: skein leave': refusal });
    await reader.run('h2', 'skein init --dry-run');
    await reader.demandClean('h2');
  },

  async late(reader) {
    await reader.run('h2', changeAgent('ExecStartPre=sleep 600\\nTimeoutStartSec=1'));
    const join = `skein join ${await reader.newToken()}`;
    const failure = await reader.refused('h2', join, 'Nothing was undone');
    await reader.follow('h2', { 'setup/host-needs: skein leave --force': failure });
    await reader.demandClean('h2');
    await reader.run('h2', repairAgent);
    await reader.untilHosts('h1 up manager');
  },

  async join(reader) {
    const TOKEN = await reader.newToken();
    const options = `--host-id h2 --vtep 192.0.2.2 --nats nats://192.0.2.1 --creds none --token ${TOKEN}`;
    const messages = {
      'local/target-note: skein join': await reader.untilPrints('h2', 'skein status', 'no cluster'),
      'agent/agent: skein join': await reader.refused('h2', `skein agent install ${options}`),
    };
    await reader.follow('h2', messages, { TOKEN });
    await reader.untilHosts('h1 up manager, h2 up');
  },

  async context(reader) {
    const refusal = await reader.refused('h2', 'skein host list', 'is a worker');
    const values = { NAME: 'alice', ROLE: 'viewer' };
    const step = 'output/failure: skein context export --role';
    const login = await reader.hosts.on('h1', reader.advice({ [step]: refusal }, values));
    const add = reader.advice({ 'output/failure: skein context add': refusal }, values);
    await reader.run('h2', `printf %s '${login}' | ${add}; skein host list`);
    await reader.refused('h2', 'skein network create third', 'forbidden');
  },

  async readmit(reader) {
    await removeWorker(reader);
    const join = `skein join ${await reader.newToken()}`;
    const refusal = await reader.refused('h2', join, 'host_removed');
    await reader.follow('h1', { 'hosts/host-record: skein host readmit': refusal });
    // Without a token, the host must stay out.
    await untilToldOfRemoval(reader);
    await reader.untilHosts('h1 up manager');
    await reader.run('h2', join);
    await reader.untilHosts('h1 up manager, h2 up');
  },

  async removed(reader) {
    await removeWorker(reader);
    const status = await untilToldOfRemoval(reader);
    await reader.hosts.shutDown('h2');
    await reader.hosts.boot('h2');
    const TOKEN = await reader.newToken();
    await reader.follow('h2', { 'joining/unknown-key: skein join': status }, { TOKEN });
    await reader.untilHosts('h1 up manager, h2 up');
  },

  async 'worker-address'(reader) {
    const ADDRESS = '192.0.2.12';
    await reader.run('h2', `ip address add ${ADDRESS}/24 dev eth0`);
    const refusal = await reader.refused('h2', `skein init --address ${ADDRESS}`);
    await reader.follow('h2', { 'setup/init: skein join --address': refusal }, { ADDRESS });
    const { vtep } = await reader.json<{ vtep: string }>('host show h2');
    demandEqual('the address of h2', vtep, ADDRESS);
  },

  async 'manager-address'(reader) {
    await reader.run('h1', 'ip -4 address flush dev eth0; ip address add 192.0.2.11/24 dev eth0');
    await reader.skein('init --address 192.0.2.11');
    const status = await reader.untilPrints('h2', 'skein status', 'new addresses');
    const line = await reader.follow('h1', { 'machine/choices: skein host token create': status });
    const join = `join ${/skein1-\S+/.exec(line)?.[0]}`;
    await reader.follow('h2', { 'machine/choices: skein join': status }, { join });
    demandWithout('new addresses', await reader.run('h2', 'skein status'));
    await reader.untilHosts('h1 up manager, h2 up');
  },

  async 'leave-unheard'(reader) {
    await reader.setLink('h2', 'down');
    const note = await reader.run('h2', 'skein leave --force');
    await reader.untilHosts('h1 up manager, h2 down');
    await reader.follow('h1', { 'setup/leave: skein host remove': note });
    await reader.untilHosts('h1 up manager');
  },
};
