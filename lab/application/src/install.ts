// Boots the hosts, and installs Skein and the application as docs/install.md and examples/shop say.

import { addressOf, hostIds } from './hosts';
import { demand, soon } from './checks';
import { networkSettings } from './host-steps';
import type { Operator } from './step';

export interface Sources {
  readonly debianPackage: string;
  /** Root file system of the application's image. */
  readonly image: string;
  readonly example: string;
}

const dockerPort = 8080;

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
  await hosts.onAll(`systemctl start docker; { ${networkSettings}; } >/root/first-settings`);
  await hosts.onAll('apt-get -qq install /root/skein.deb');
  await createCluster(operator);
  await hosts.onAll('docker import /root/shop.tar shop; rm /root/shop.tar');
  for (const name of ['front', 'back']) await createNetwork(operator, name);
  await operator.compose('h3', 'up -d redis');
  await operator.compose('h2', 'up -d --scale web=2 web');
  await operator.compose('h1', 'up -d nginx');
  await hosts.on(
    'h1',
    `docker run -d --init --name files --restart unless-stopped --network back -p ${dockerPort}:80 shop nginx -g 'daemon off;'`,
  );
  await client.untilServed();
  await operator.untilHealthy();
}

/** A container with only a network of Skein leaves through its host, and reaches a port of `docker run -p` on another one. */
export async function reachDockerPort({ hosts }: Operator): Promise<void> {
  const url = `http://${addressOf('h1')}:${dockerPort}/`;
  await hosts.on('h3', `docker exec shop_redis_1 curl -fsS -m 5 ${url}`);
  await hosts.on('h1', `docker port files | grep :${dockerPort}`);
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
  await operator.skein(`network create ${name} --services vip --outbound`);
  await soon(() => operator.hosts.onAll(`docker network inspect ${name}`));
}
