// Boots the hosts, and installs Skein with one manager and the application of examples/shop.

import { demand, demandEqual, soon } from './checks';
import { joinCommandIn, versionsOf } from './host-setup';
import { addressOf, hostIds, type HostId } from './hosts';
import { dockerPort, networks, type Operator } from './step';
import { createSwarm } from './swarm';

/** `init` does not take an address for documentation for a public one. */
const atPublicAddress = `--public-address ${addressOf('h1')}`;

/** Returns what it has seen. */
export async function install(operator: Operator, say: (text: string) => void): Promise<string[]> {
  const { hosts, client, variant } = operator;
  say('boot three hosts');
  await Promise.all(hostIds.map((host) => operator.addMachine(host)));
  if (variant.swarm) await createSwarm(operator);
  say('install Skein');
  await Promise.all(hostIds.map((host) => operator.installPackage(host)));
  const seen = await (variant.adopt ? copyKeys(operator) : initAndJoin(operator));
  say('start the application');
  await createBothNetworks(operator, 'h3');
  await operator.compose('h3', 'up -d redis');
  await operator.compose('h2', 'up -d --scale web=2 web');
  await startFirstHost(operator);
  await client.untilServed();
  await operator.untilHealthy();
  await hosts.onAll('! pgrep -a nats-server | grep -v /run/skein-nats/');
  return [await versionsOf(hosts, 'h1'), seen];
}

/** Steps use both networks on each host, but Compose 2.40 creates only those of the services that it starts. */
async function createBothNetworks(operator: Operator, host: HostId): Promise<void> {
  await operator.compose(host, 'up --no-start web');
  await operator.compose(host, 'rm --force web');
}

/** The containers of h1. */
export async function startFirstHost(operator: Operator): Promise<void> {
  await createBothNetworks(operator, 'h1');
  await operator.compose('h1', 'up -d nginx');
  await operator.hosts.on(
    'h1',
    `docker run -d --init --name files --restart unless-stopped --network ${networks.back} -p ${dockerPort}:80 shop nginx -g 'daemon off;'`,
  );
}

/** A container with only a network of Skein leaves through its host, and reaches a port of `docker run -p` on another one. */
export async function reachDockerPort(operator: Operator): Promise<void> {
  const { hosts } = operator;
  const url = `http://${addressOf('h1')}:${dockerPort}/`;
  await hosts.on('h3', `docker exec ${operator.containerOf('redis')} curl -fsS -m 5 ${url}`);
  await hosts.on('h1', `docker port files | grep :${dockerPort}`);
}

/** One command a host. Nothing waits or tries again: a command that has ended must have done its work. */
async function initAndJoin(operator: Operator): Promise<string> {
  const { hosts } = operator;
  const engines = async (): Promise<string> =>
    String(await hosts.onAll('systemctl show --value -p MainPID docker; ls /etc/docker'));
  const before = await engines();
  const startedAt = performance.now();
  const elapsed = (): number => Math.round((performance.now() - startedAt) / 100) / 10;
  const { sites, separate } = operator.variant;
  const options = [sites ? atPublicAddress : '', separate === true ? '--layout separate' : ''];
  const printed = await hosts.on('h1', `skein init ${options.join(' ')}`);
  const join = joinCommandIn(printed);
  const created = elapsed();
  await hosts.outside('echo "$1" | sed -n /skein-recovery-/p >"$world/recovery-key"', printed);
  await hosts.on('h2', join);
  await hosts.on('h3', join);
  const joined = elapsed();
  await createNetwork(operator, 'first');
  await operator.run('h2', 'pinged', '--network first');
  await hosts.on('h3', 'docker run --rm --network first shop ping -c 1 -W 2 pinged');
  const pinged = elapsed();
  await hosts.on('h2', 'docker rm -f pinged');
  demandEqual("Docker's processes and settings", await engines(), before);
  return `init ended after ${created} s, both joins after ${joined} s, the first ping by name after ${pinged} s`;
}

/** The set-up of release 0.1.0. */
async function copyKeys(operator: Operator): Promise<string> {
  const { hosts } = operator;
  await hosts.on(
    'h1',
    `mkdir -p /etc/docker; echo '{ "dns": ["169.254.83.107"] }' >/etc/docker/daemon.json; systemctl restart docker`,
  );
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
  await operator.skein('cluster defaults --services auto --outbound --confined --spares 4');
  return 'with `skein authority create` and copied files';
}

/** Resolves when each engine has the network. */
export async function createNetwork(operator: Operator, name: string): Promise<void> {
  await operator.skein(`network create ${name}`);
  await Promise.all(hostIds.map((host) => operator.untilEngineHas(host, name)));
}
