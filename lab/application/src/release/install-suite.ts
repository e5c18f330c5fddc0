// Hosts with Debian 13 and 11 install the release with one line each, from apt and from the archive. They refuse a changed byte.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { demand } from '../checks';
import type { HostId, Hosts } from '../hosts';
import { ownArchitecture, system } from '../systems';
import { runChecks, type Check, type Suite } from './suite';
import {
  demandHosts,
  forgetMirrors,
  installLine,
  pingAcross,
  tokenIn,
  type Repository,
} from './repository';

/** h1 has Debian 13, and the others Debian 11. h3 has no apt, like a machine with another distribution. */
const all = ['h1', 'h2', 'h3'] as const;

/** The host that must refuse a change, the end of the file's name, and what install.sh must say. */
const changes = [
  ['h1', 'InRelease', /does not match its signature/],
  ['h2', 'InRelease', /does not match its signature/],
  ['h1', 'Packages', /Hash Sum mismatch/],
  ['h1', `_${ownArchitecture}.deb`, /Hash Sum mismatch/],
  ['h2', `_${ownArchitecture}.deb`, /Hash Sum mismatch/],
  ['h3', 'SHA256SUMS', /does not match its signature/],
  ['h3', `-${ownArchitecture}.tar.gz`, /does not match its checksum/],
] as const;

export const installSuite: Suite = {
  name: 'install',
  programs: [],
  run: async (repository, options) => {
    const [newest, oldest] = [
      await system('host', 'debian-13', options),
      await system('host', 'debian-11', options),
    ];
    const refuse: Check = {
      name: 'changed-byte',
      title: 'change one byte of each file that install.sh downloads',
      run: async (hosts) => {
        for (const host of all) {
          await hosts.boot(host, host === 'h1' ? newest : oldest);
          await forgetMirrors(hosts, host);
        }
        await hosts.on('h3', 'rm /usr/bin/apt-get; ln -s busybox /usr/bin/wget');
        const seen: string[] = [];
        for (const [host, ending, refusal] of changes)
          seen.push(await demandRefusal(hosts, host, fileOf(repository, ending), refusal));
        return seen;
      },
    };
    const install: Check = {
      name: 'install',
      title: 'install with one line on Debian 13, on Debian 11, and without apt',
      run: async (hosts) => {
        await hosts.onAll('systemctl start docker');
        await hosts.on('h1', installLine());
        const token = tokenIn(await hosts.on('h1', 'skein init'));
        // The second run finds its work done.
        for (const host of ['h2', 'h3', 'h2', 'h3'] as const)
          await hosts.on(host, installLine(token));
        await hosts.on(
          'h3',
          'systemctl show -p ExecStart skein-agent | grep /opt/skein/runtime/bin/node',
        );
        // A manager also runs nats-server and SQLite's addon, which must work with the oldest libc.
        for (const host of ['h2', 'h3']) await hosts.on('h1', `skein host promote ${host}`);
        return [await demandHosts(hosts, all, repository.version), await pingAcross(hosts, all)];
      },
    };
    return runChecks([refuse, install], { repository, system: newest }, options);
  },
};

function fileOf({ folder, version }: Repository, ending: string): string {
  const names = readdirSync(folder).filter(
    (name) => name === ending || (name.includes(version) && name.endsWith(ending)),
  );
  return join(folder, names[0] ?? ending);
}

async function demandRefusal(
  hosts: Hosts,
  host: HostId,
  file: string,
  refusal: RegExp,
): Promise<string> {
  const original = readFileSync(file);
  const changed = Buffer.from(original);
  // In InRelease, this is a letter of the signed text.
  const at = Math.max(original.indexOf('Label: ') + 'Label: '.length, 10);
  changed.writeUInt8(changed.readUInt8(at) ^ 1, at);
  writeFileSync(file, changed);
  const { code, stdout, stderr } = await hosts
    .try(host, installLine())
    .finally(() => writeFileSync(file, original));
  const name = file.split('/').at(-1);
  demand(
    code !== 0 && refusal.test(stdout + stderr),
    `${host} has not refused a changed ${name}: ${stdout}\n${stderr}`,
  );
  await hosts.on(host, 'test ! -e /usr/lib/skein; test ! -e /opt/skein');
  return `${host} refuses a changed ${name}`;
}
