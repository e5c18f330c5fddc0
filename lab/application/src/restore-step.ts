// Restores a backup under containers that started or restarted after it.

import { succeeded } from './execute';
import { createNetwork } from './install';
import { demandEqual, soon } from './checks';
import { nameInSkein, networks, type Operator, type Step } from './step';

const { back } = networks;
/** Docker refuses `--ip` in the networks of the application, since their Compose file has no subnets. */
const older = 'older';

/** The running containers on a network, as the engines show them. */
async function running(operator: Operator, network: string): Promise<string[]> {
  const format = `{{.NetworkSettings.Networks.${network}.IPAddress}} {{slice .Name 1}}`;
  const list = `docker ps -q --filter network=${network} | xargs -r docker inspect -f '${format}'`;
  const lines = (await operator.hosts.onAll(list)).flatMap((text) => text.split('\n'));
  return lines.filter((line) => line !== '').toSorted();
}

async function stored(operator: Operator, network: string): Promise<string[]> {
  type Endpoint = { name: string; addresses: string[] };
  const { endpoints } = JSON.parse(
    await operator.skein(`endpoint list ${nameInSkein(network)} --json`),
  ) as {
    endpoints: Endpoint[];
  };
  return endpoints
    .map(({ name, addresses }) => `${addresses[0]?.split('/')[0]} ${name}`)
    .toSorted();
}

export const restore: Step = {
  name: 'restore',
  title: 'restore a backup from before some containers started',
  prepare: async (operator) => {
    const { hosts, client } = operator;
    await createNetwork(operator, older);
    await operator.run('h1', 'early', `--network ${older}`);
    await hosts.on('h1', 'skein token create stolen --role admin | head -n 1 >/root/stolen');
    await operator.skein(`service publish ${older} early 15432`);
    await operator.skein('cluster backup /root/backup');
    await hosts.on('h1', 'skein token revoke --yes $(cut -d - -f 2 /root/stolen)');
    await operator.skein(`service unpublish ${older} early all`);
    // A container on another host takes the address of one that is in the backup.
    const address = await operator.addressOf('h1', 'early', older);
    await hosts.on('h1', 'docker rm -f early');
    await soon(() => operator.run('h3', 'heir', `--rm --network ${older} --ip ${address}`));
    await operator.run('h1', 'late', `--network ${back}`);
    const [web] = await operator.replicas('h2');
    await hosts.on('h2', `docker restart ${web}`);
    await createNetwork(operator, 'newer');
    await operator.run('h3', 'unlucky', '--network newer');
    await client.untilServed();
  },
  run: async (operator) => {
    const { hosts } = operator;
    const before = await running(operator, back);
    const heir = await running(operator, older);
    // This agent starts after the store was replaced, and knows its endpoints only from its file.
    await hosts.on('h2', 'systemctl stop skein-agent');
    const restored = operator.trySkein('cluster restore /root/backup --yes');
    const isReplaced = soon(() => hosts.on('h1', 'skein network show newer 2>&1 | grep not_found'));
    await Promise.race([restored, isReplaced.catch(() => undefined)]);
    await hosts.on('h2', 'systemctl start skein-agent');
    succeeded(await restored);
    const said = await operator.untilDoctorSays('unlucky runs without its interface');
    demandEqual('the endpoints', String(await stored(operator, back)), String(before));
    demandEqual('the holder of the address', String(await stored(operator, older)), String(heir));
    const asThief =
      '. /etc/skein/client.env; SKEIN_URL=$SKEIN_URL SKEIN_CA=$SKEIN_CA SKEIN_TOKEN=$(cat /root/stolen)';
    await hosts.on(
      'h1',
      `${asThief} skein host list 2>&1 | grep 'Invalid token' && rm /root/stolen`,
    );
    await hosts.on('h1', '! skein kv get /skein/ports/ --prefix | grep 15432');
    await operator.run('h2', 'latest', `--network ${back}`);
    await hosts.on('h2', `docker network connect ${older} latest`);
    const [web] = await operator.replicas('h2');
    for (const name of ['heir', 'late', web, 'cache'])
      await hosts.on('h2', `docker exec latest ping -c 1 -W 2 ${name}`);
    const addresses = (await running(operator, back)).map((line) => line.split(' ')[0]);
    demandEqual('different addresses', String(new Set(addresses).size), String(before.length + 1));
    // The services have seen the revisions that followed the first restore.
    await operator.skein('cluster restore /root/backup --yes');
    await soon(() => operator.run('h1', 'last', `--rm --network ${back}`));
    await soon(() => hosts.on('h1', 'docker exec last ping -c 1 -W 2 latest'));
    await hosts.onAll('docker rm -f last late latest heir unlucky 2>/dev/null || true');
    await soon(() => operator.skein(`network delete ${older} --yes`));
    return [
      `all ${before.length} running containers of a network kept their addresses and names`,
      said,
      'a revoked token and an unpublished port stayed closed',
      'a second restore of the same file succeeded',
    ];
  },
};
