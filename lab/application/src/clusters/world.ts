// The hosts of `skein verify clusters`: three workers, their manager, and a host for the control.

import { join } from 'node:path';
import { soon } from '../checks';
import { joinCommandIn } from '../host-setup';
import { hostIds, internetAddress, type Hosts } from '../hosts';
import { bridgeHost, managerHost } from './project';

interface Sources {
  readonly home: string;
  /** Root file system of the image. */
  readonly image: string;
  readonly debianPackage: string;
}

export async function startHosts(hosts: Hosts, sources: Sources): Promise<void> {
  await hosts.start();
  hosts.serveNames(internetAddress);
  await hosts.boot(bridgeHost);
  await shareImage(hosts, sources);
  await Promise.all(
    ([...hostIds, managerHost] as const).map(async (host) => {
      await hosts.boot(host);
      await hosts.outside('cp "$2" "$world/$1/root/root/skein.deb"', host, sources.debianPackage);
      await hosts.on(host, 'systemctl start docker; dpkg --install /root/skein.deb');
    }),
  );
  await hosts.onAll(joinCommandIn(await hosts.on(managerHost, 'skein init')));
}

/** The image has 1 GiB, and disks are in memory. So the workers get hard links to one import. */
async function shareImage(hosts: Hosts, { home, image }: Sources): Promise<void> {
  await hosts.on(bridgeHost, 'systemctl start docker');
  const script = join(home, 'lab/application/hosts.sh');
  await hosts.outside(
    `tar -C "$1" -c . | "$2" on ${bridgeHost} docker import - clusters`,
    image,
    script,
  );
  await hosts.on(bridgeHost, 'docker tag clusters patroni');
  const link = `cd "$world/${bridgeHost}/docker"; cp -al image overlay2 "$world/$1/docker"`;
  for (const host of hostIds) await hosts.prepareDisk(host, link);
}

/** Boots the hosts that an event has left off, and waits until the workers follow the manager. */
export async function restoreCluster(hosts: Hosts): Promise<void> {
  await hosts.bootAgain(managerHost, ...hostIds);
  for (const host of hostIds) await soon(() => hosts.on(host, 'skein doctor'));
}
