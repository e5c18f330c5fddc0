// Boots the guest without some of its kernel's modules. This check comes last, since the guest does
// not get all of them back.

import type { HostView } from '@skein/contracts';
import { demand, demandEqual } from '../checks';
import { guest, manager, patiently, type Check, type Container, type Pair } from './pair';

const onManager: Container = { host: manager, name: 'plain-1', network: 'plain' };
const onGuest: Container = { host: guest, name: 'plain-2', network: 'plain' };

/** The kernel of LinuxKit, from which Docker Desktop's descends, is built without these. */
const notInLinuxKit = ['nft_fib_inet', 'nft_fib_ipv4', 'nft_fib_ipv6', 'nft_numgen'];

/** Returns when the guest reports these reasons, by feature. */
function untilLacking(pair: Pair, modules: Record<string, string>): Promise<void> {
  return patiently(async () => {
    const { missingFeatures } = JSON.parse(
      await pair.skein(`host show ${guest} --json`),
    ) as HostView;
    for (const [feature, module] of Object.entries(modules))
      demandNamed(module, missingFeatures?.[feature] ?? `the guest offers ${feature}`);
  });
}

function demandNamed(module: string, text: string): void {
  const advice = new RegExp(`lacks the module ${module} .*on Ubuntu.*on RHEL`);
  demand(advice.test(text.replace(/\s+/g, ' ')), `${module} or its package is not named: ${text}`);
}

export const modules: Check = {
  name: 'modules',
  run: async (pair) => {
    const { hosts } = pair;
    const refusalOf = (args: string) => hosts.on(manager, `! skein ${args} 2>&1`);
    await hosts.on(
      guest,
      `docker ps -aq | xargs -r docker rm -f
       for name in vxlan ${notInLinuxKit.join(' ')}; do file=$(modinfo -n $name); mv $file $file.away; done`,
    );
    await pair.reboot();
    await untilLacking(pair, { multicast: 'vxlan' });
    await patiently(async () => {
      const findings = await refusalOf('doctor');
      demandNamed('vxlan', /can't carry any network.*/s.exec(findings)?.[0] ?? '');
    });

    await hosts.on(
      guest,
      'file=$(find /lib/modules -name "vxlan.ko*.away"); mv $file ${file%.away}; systemctl restart skein-agent',
    );
    await untilLacking(pair, { services: 'nft_numgen', outbound: 'nft_fib_inet' });
    demandNamed('nft_numgen', await refusalOf(`attach clear --host ${guest} --name refused`));
    await pair.skein('network create plain --no-encrypted --no-outbound --services dns');
    for (const container of [onManager, onGuest]) await pair.start(container);
    await patiently(async () =>
      demandEqual('the page', await pair.fetch(onGuest, onManager.name), onManager.name),
    );
    await hosts.on(guest, 'test ! -d /sys/module/nft_fib_inet');
    return 'without vxlan, doctor names it; without fib and numgen, the overlay works and errors name them';
  },
};
