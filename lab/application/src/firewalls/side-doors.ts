// Checks that `deny`, `--no-outbound` and ufw-docker have no way around them.

import { demand, demandEqual, soon } from '../checks';
import { namespaceCommand, places, privatePort, publicAddresses, runCommand } from './places';
import type { Site } from './table';

/** The `-p` of the container `vault`. Only `outside` may use one, and only `host` the other. */
export const mappedVaultPorts = { outside: 8008, host: 8009 };

/** With its own rules, a host's firewall would hide what Skein does. */
export async function checkSideDoors(site: Site): Promise<string> {
  await soon(() => demandMappedPorts(site));
  await site.on(`
    skein network create quiet --no-outbound
    ${runCommand('quiet', '--network quiet -p 8010:80')}
    ${runCommand('inherited', '--network shop').replace(
      ' busybox ',
      " $(docker import -c 'LABEL skein.publish=8011:80' /root/image) ",
    )}`);
  const fromInternet = async (port: number): Promise<string> =>
    (await site.fetch('/run/netns/internet', [{ address: publicAddresses.ipv4, port }]))[0]?.page ??
    'none';
  await soon(async () => demandEqual('the -p of quiet', await fromInternet(8010), 'quiet'));
  const outbound = `timeout 3 wget -qO- 198.51.100.2:${privatePort} || echo none`;
  demandEqual(
    'the answer to quiet',
    await site.on(`docker exec quiet sh -c '${outbound}'`),
    'none',
  );
  await soon(() => site.on('skein problem list | grep "comes from the image"'));
  demandEqual('the port of an image', await fromInternet(8011), 'none');
  await site.on('docker exec vault nslookup -type=a secret.example || true');
  await soon(async () => {
    const flows = await site.on('skein flows vault');
    demand(/secret\.example.*53\/udp.*denied/.test(flows), `the flows lack the lookup: ${flows}`);
  });
  await site.on('docker rm -f quiet inherited');
  return 'rules hold for -p and for lookups, quiet stays inside, and an image opens no port';
}

/** The agent is frozen, so that it cannot add the copies of the rules again. */
export async function checkReload(site: Site): Promise<string> {
  const { port = 0 } = places.find(({ name }) => name === 'api') ?? {};
  await site.on('systemctl kill --kill-whom=main -s STOP skein-agent; ufw reload');
  const [answer] = await site.fetch('/run/netns/internet', [
    { address: publicAddresses.ipv4, port },
  ]);
  await site.on('systemctl kill --kill-whom=main -s CONT skein-agent');
  demand(answer?.page !== 'api', 'the reload has opened the published port');
  await soon(() => site.on('iptables -S DOCKER-USER | grep MARK'));
  return 'the published port stays closed';
}

/** Only a running Docker adds the jump to the rules of ufw-docker. */
export async function checkWithoutJump(site: Site): Promise<string> {
  const { port = 0 } = places.find(({ name }) => name === 'api') ?? {};
  await site.on('iptables -D FORWARD -j DOCKER-USER');
  try {
    await soon(() => site.on('skein doctor | grep "does not use the rules of ufw-docker"'));
    const [answer] = await site.fetch('/run/netns/internet', [
      { address: publicAddresses.ipv4, port },
    ]);
    demand(answer?.page !== 'api', 'the published port is open');
  } finally {
    await site.on('iptables -I FORWARD -j DOCKER-USER');
  }
  await soon(() => site.on('iptables -S DOCKER-USER | grep MARK'));
  return 'the published port stays closed, and doctor says why';
}

/** Over IPv6, Docker's proxy passes a client on, as it does for the programs of the host. */
async function demandMappedPorts(site: Site): Promise<void> {
  const admitted = async (name: string, addresses: readonly string[]): Promise<string> => {
    const namespace = await site.on(namespaceCommand(places.find((place) => place.name === name)!));
    const targets = Object.entries(mappedVaultPorts).flatMap(([who, port]) =>
      addresses.map((address) => ({ who, address, port })),
    );
    const answers = await site.fetch(namespace, targets);
    return targets.flatMap(({ who }, at) => (answers[at]?.page === 'vault' ? who : [])).join();
  };
  for (const name of ['internet', 'app', 'docker'])
    demandEqual(
      `${name} as`,
      await admitted(name, Object.values(publicAddresses)),
      'outside,outside',
    );
  demandEqual('localhost as', await admitted('host', ['127.0.0.1']), 'outside,host');
}
