// The package for arm64 on an emulated machine with Debian testing and its own kernel.

import { patiently } from '../kernels/pair';
import { system } from '../systems';
import { runChecks, type Check, type Suite } from './suite';
import { demandHosts, forgetMirrors, installLine, pingAcross } from './repository';

export const arm64Suite: Suite = {
  name: 'arm64',
  programs: ['qemu-system-aarch64', 'qemu-aarch64-static', 'mkfs.ext4'],
  run: async (repository, options) => {
    const guestSystem = await system('arm64', 'debian-testing', options);
    const checks: Check[] = [
      {
        name: 'arm64-install',
        title: 'boot an arm64 machine under QEMU, and install with install.sh',
        run: async (hosts) => {
          await hosts.startGuest('h1', guestSystem);
          await patiently(() => hosts.on('h1', 'systemctl is-active multi-user.target'));
          await forgetMirrors(hosts, 'h1');
          await hosts.on('h1', installLine());
          return [
            await hosts.on(
              'h1',
              'echo "$(dpkg-query -W -f \'${Architecture}\' skein), Linux $(uname -r), Node $(/usr/lib/skein/node -v)" | grep ^arm64',
            ),
          ];
        },
      },
      {
        name: 'arm64-cluster',
        title: 'run init there, create a network, attach two endpoints and ping',
        run: async (hosts) => {
          await hosts.on('h1', 'skein init');
          return [
            await demandHosts(hosts, ['h1'], repository.version),
            await pingAcross(hosts, ['h1', 'h1']),
          ];
        },
      },
    ];
    return runChecks(
      checks,
      { repository, system: await system('host', 'debian-13', options) },
      options,
    );
  },
};
