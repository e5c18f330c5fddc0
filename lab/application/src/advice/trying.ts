// A newcomer tries Skein on a machine that is in no cluster, and seems to have no systemd.

import type { Story } from './reader';

const withoutSystemd = (command: string): string =>
  `unshare --mount sh -ec 'mount -t tmpfs tmpfs /run/systemd; ${command}'`;

/** The hosts reach no mirror, so Debian's package is packed again, into a repository of its own. */
const removeIproute = `
  mkdir -p /srv/package/DEBIAN; cd /srv
  dpkg -L iproute2 | grep -v ^/etc | tar -c --no-recursion --ignore-failed-read -T - | tar -xC package
  dpkg-query -Wf 'Package: iproute2\\nVersion: \${Version}\\nArchitecture: \${Architecture}\\n' iproute2 |
    tee Packages >package/DEBIAN/control
  dpkg-deb -b package iproute2.deb
  printf 'Filename: ./iproute2.deb\\nSize: %s\\n' $(stat -c %s iproute2.deb) >>Packages
  echo SHA256: $(sha256sum <iproute2.deb | cut -c -64) >>Packages
  rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv ./' >/etc/apt/sources.list
  apt-get update; dpkg --purge --force-depends iproute2`;

export const trying: Story = {
  boot: (reader) => reader.addMachines('h1'),

  async up(reader) {
    const up = reader.advice({
      'local/target-note: skein up': await reader.untilPrints('h1', 'skein status', 'no cluster'),
      'machine/machine-checks: skein up': await reader.refused('h1', withoutSystemd('skein init')),
    });
    await reader.run('h1', removeIproute);
    await reader.follow('h1', {
      'installation/index: apt install': await reader.refused('h1', up),
    });
    await reader.run('h1', withoutSystemd(`${up}; skein network create web; skein down --purge`));
  },

  async demo(reader) {
    const refusal = await reader.refused('h1', withoutSystemd('skein init'));
    const demo = reader.advice({ 'machine/machine-checks: skein demo': refusal });
    // Without the option, the demo runs until its user ends it.
    await reader.run('h1', withoutSystemd(`${demo} --once`));
    await reader.demandClean('h1');
  },
};
