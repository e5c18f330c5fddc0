// The package for arm64 on an emulated machine with Debian testing and its own kernel.

import { patiently } from '../kernels/pair';
import { system } from '../systems';
import { runChecks, type Check, type Suite } from './suite';
import { demandHosts, forgetMirrors, installLine, pingAcross, tokenIn } from './repository';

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
          await hosts.startGuest('h2', guestSystem);
          await patiently(() => hosts.on('h2', 'systemctl is-active multi-user.target'));
          await forgetMirrors(hosts, 'h2');
          await hosts.on('h2', installLine());
          return [
            await hosts.on(
              'h2',
              'echo "$(dpkg-query -W -f \'${Architecture}\' skein), Linux $(uname -r), Node $(/usr/lib/skein/node -v)" | grep ^arm64',
            ),
          ];
        },
      },
      {
        name: 'arm64-worker',
        title: 'join a manager on amd64, and ping between endpoints of both',
        run: async (hosts) => {
          await hosts.boot('h1');
          await forgetMirrors(hosts, 'h1');
          await hosts.on('h1', installLine());
          await hosts.on('h2', `skein join ${tokenIn(await hosts.on('h1', 'skein init'))}`);
          return [
            await demandHosts(hosts, ['h1', 'h2'], repository.version),
            await pingAcross(hosts, ['h1', 'h2']),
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
