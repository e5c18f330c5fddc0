// Boots the hosts, and installs Skein and the application as docs/install.md and examples/shop say.

import { addressOf, hostIds } from './hosts';
import { demand, soon } from './checks';
import type { Operator } from './step';

export interface Sources {
  readonly debianPackage: string;
  /** Root file system of the application's image. */
  readonly image: string;
  readonly example: string;
}

export async function install(operator: Operator, sources: Sources): Promise<void> {
  const { hosts, client } = operator;
  const { debianPackage, image, example } = sources;
  for (const host of hostIds) {
    await hosts.boot(host);
    const copy =
      'cd "$world/$1/root/root"; cp "$2" skein.deb; cp -r "$3" shop; tar -C "$4" -cf shop.tar .';
    await hosts.outside(copy, host, debianPackage, example, image);
  }
  // Earlier releases needed this setting, so one host still has it.
  await hosts.on(
    'h1',
    `mkdir -p /etc/docker; echo '{ "dns": ["169.254.83.107"] }' >/etc/docker/daemon.json; systemctl restart docker`,
  );
  await hosts.onAll('apt-get -qq install /root/skein.deb');
  await createCluster(operator);
  await hosts.onAll('systemctl start docker; docker import /root/shop.tar shop; rm /root/shop.tar');
  for (const name of ['front', 'back']) await createNetwork(operator, name);
  const up = 'cd /root/shop; docker-compose up -d';
  await hosts.on('h3', `${up} redis`);
  await hosts.on('h2', `${up} --scale web=2 web`);
  await hosts.on('h1', `${up} nginx`);
  await client.untilServed();
  await operator.untilHealthy();
}

async function createCluster(operator: Operator): Promise<void> {
  const { hosts } = operator;
  const managers = hostIds.map((host) => `--manager ${host}=${addressOf(host)}`).join(' ');
  await hosts.on('h1', `skein authority create /root/authority ${managers}`);
  for (const host of hostIds) {
    const copy =
      'cd "$world/h1/root/root/authority"; cp "$1"/* "$world/$1/root/etc/skein/"; cp client.env "$world/$1/root/root/"';
    await hosts.outside(copy, host);
  }
  await hosts.onAll('systemctl start skein.target');
  await soon(async () => {
    const states = await operator.hostStates();
    demand(
      hostIds.every((host) => states.includes(`${host} up`)),
      `not all hosts are up: ${states}`,
    );
  });
}

/** Resolves when each engine has the network. */
export async function createNetwork(operator: Operator, name: string): Promise<void> {
  await operator.skein(`network create ${name}`);
  await soon(() => operator.hosts.onAll(`docker network inspect ${name}`));
}
