// The examples for Ansible and cloud-init make one cluster of three hosts.

import { join } from 'node:path';
import { demand } from '../checks';
import { addressOf } from '../hosts';
import { system } from '../systems';
import { runChecks, type Check, type Suite } from './suite';
import { demandHosts, downloadUrl, forgetMirrors, pingAcross, tokenIn } from './repository';

/** cloud-init reads only the files in its seed folder, and asks no metadata service. */
const onlySeed =
  'datasource_list: [NoCloud]\nnetwork: {config: disabled}\npreserve_hostname: true\napt: {preserve_sources_list: true}';

export const examplesSuite: Suite = {
  name: 'examples',
  programs: [],
  run: async (repository, options) => {
    const examples = join(options.home, 'examples');
    const ansible: Check = {
      name: 'ansible',
      title: 'create a cluster of two hosts with two cards each, with the example for Ansible',
      run: async (hosts) => {
        for (const host of ['h1', 'h2'] as const) {
          await hosts.prepareDisk(host, 'touch etc/cloud/cloud-init.disabled');
          await hosts.boot(host);
          await forgetMirrors(hosts, host);
          await hosts.on(host, 'systemctl start docker ssh; mkdir -p /root/.ssh');
          await hosts.on(
            host,
            `ip link add eth1 up type veth peer name cable; ip link set cable up
             ip address add 10.9.0.${host.slice(1)}/24 dev eth1`,
          );
        }
        await hosts.outside('cp -r "$1/ansible" "$world/h1/root/root"', examples);
        const key = await hosts.on(
          'h1',
          "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub",
        );
        for (const host of ['h1', 'h2'] as const) {
          await hosts.on(host, `echo '${key}' >/root/.ssh/authorized_keys`);
          await hosts.on('h1', `ssh-keyscan ${addressOf(host)} >>/root/.ssh/known_hosts`);
        }
        const play = `cd /root/ansible; LC_ALL=C.UTF-8 ansible-playbook -i inventory.ini skein.yml -e skein_url=${downloadUrl}`;
        const { stdout: refusal } = await hosts.try('h1', `${play} -e skein_address=eth9`);
        demand(refusal.includes("'eth9' is not an address"), `no reason in: ${refusal}`);
        await hosts.on('h1', play);
        await hosts.on('h1', 'grep -q ^skein-recovery- /root/ansible/recovery-key');
        await hosts.on('h1', 'skein diff -f /root/ansible/files/skein.yaml');
        const again = await hosts.on('h1', play);
        demand(
          again.match(/changed=0 /g)?.length === 2,
          `the second run has changed something: ${again}`,
        );
        return [
          await demandHosts(hosts, ['h1', 'h2'], repository.version),
          'a second run changes nothing',
        ];
      },
    };
    const cloudInit: Check = {
      name: 'cloud-init',
      title: 'add a host at its first boot with the example for cloud-init',
      run: async (hosts) => {
        const token = tokenIn(await hosts.on('h1', 'skein host token create'));
        const seed = 'var/lib/cloud/seed/nocloud';
        await hosts.prepareDisk(
          'h3',
          `rm -f etc/apt/sources.list; mkdir -p ${seed}; echo 'instance-id: h3' >${seed}/meta-data
           echo '${onlySeed}' >etc/cloud/cloud.cfg.d/99-lab.cfg
           sed -e 's|DOWNLOAD_URL|${downloadUrl}|' -e 's|JOIN_TOKEN|${token}|' '${examples}/cloud-init/user-data.yml' >${seed}/user-data`,
        );
        await hosts.boot('h3');
        await hosts.on(
          'h3',
          'cloud-init schema --config-file /var/lib/cloud/seed/nocloud/user-data',
        );
        await hosts.on(
          'h3',
          'cloud-init status --wait --long || { tail -n 30 /var/log/cloud-init-output.log; false; }',
        );
        await hosts.on('h3', 'test ! -e /run/skein-token');
        const all = ['h1', 'h2', 'h3'] as const;
        return [await demandHosts(hosts, all, repository.version), await pingAcross(hosts, all)];
      },
    };
    return runChecks(
      [ansible, cloudInit],
      { repository, system: await system('cloud', 'debian-13', options) },
      options,
    );
  },
};
