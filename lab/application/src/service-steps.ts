// Steps that replace, move and kill the replicas behind an nginx that has resolved their name once. It has one upstream address, so it
// repeats no request.

import { demand, demandEqual, soon, timed } from './checks';
import { entryHost, rates } from './client';
import { hostIds, internetAddress, type HostId } from './hosts';
import { nameInSkein, networks, type Operator, type Step } from './step';

const rate = rates.busy;
const redeployRequests = 10_000;

interface Service {
  readonly backends: readonly { readonly host: string; readonly state: string }[];
}

/** The hosts of the backends that get connections. */
async function servingHosts(operator: Operator, service: string): Promise<string> {
  const { backends } = JSON.parse(
    await operator.skein(`service show ${nameInSkein(networks.front)} ${service} --json`),
  ) as Service;
  const serving = backends.filter(({ state }) => state === 'live');
  return String(serving.map(({ host }) => host).toSorted());
}

export function untilServing(
  operator: Operator,
  service: string,
  ...hosts: readonly HostId[]
): Promise<void> {
  return soon(async () =>
    demandEqual('the replicas that serve', await servingHosts(operator, service), String(hosts)),
  );
}

export function scale(operator: Operator, host: HostId, replicas: number): Promise<string> {
  return operator.compose(host, `up -d --no-recreate --scale web=${replicas} web`);
}

/** Two replicas on h2, as after the installation. */
async function placeReplicas(operator: Operator): Promise<void> {
  await scale(operator, 'h2', 2);
  await operator.compose('h1', 'rm --stop --force web');
  await untilServing(operator, 'web', 'h2', 'h2');
}

export const clientAddress: Step = {
  name: 'client-address',
  title: 'enter through a host without a backend',
  rate,
  run: async (operator) => {
    const { hosts, client } = operator;
    const nginx = operator.containerOf('nginx');
    demandEqual("nginx's hosts", await servingHosts(operator, 'nginx'), 'h1');
    const upstreams = await hosts.on(
      'h1',
      `docker exec ${nginx} getent ahosts web | grep -c STREAM`,
    );
    demandEqual("the number of nginx's upstream addresses", upstreams, '1');
    await client.untilServed();
    const line = `${internetAddress} through ${await operator.addressOf('h1', nginx, networks.front)}`;
    for (const replica of await operator.replicas('h2')) {
      const log = await hosts.on('h2', `docker logs --tail 200 ${replica} | sort -u`);
      demandEqual(`the log of ${replica}`, log, line);
    }
    return [`each replica logs the addresses of the client of ${entryHost} and of nginx: ${line}`];
  },
};

export async function replaceReplica(operator: Operator): Promise<void> {
  const [oldest] = await operator.replicas('h2');
  await operator.hosts.on('h2', `docker stop ${oldest}; docker rm ${oldest}`);
  await scale(operator, 'h2', 2);
  await untilServing(operator, 'web', 'h2', 'h2');
}

export const redeploy: Step = {
  name: 'redeploy',
  title: 'replace one replica after the other',
  rate,
  run: async (operator) => {
    const { client } = operator;
    let replaced = 0;
    for (const from = client.sent; client.sent - from < redeployRequests; replaced += 1) {
      await replaceReplica(operator);
    }
    return [`${replaced} replicas were replaced`];
  },
};

/** Removes all replicas, and starts new ones on this host. */
async function startAgain(operator: Operator, host: HostId): Promise<string[]> {
  const { hosts, client } = operator;
  const nginxStart = (): Promise<string> =>
    hosts.on('h1', `docker inspect -f '{{.State.StartedAt}}' ${operator.containerOf('nginx')}`);
  const before = await nginxStart();
  const from = client.sent;
  await operator.compose('h2', 'down');
  const served = await timed('new replicas served', async () => {
    await scale(operator, host, 2);
    await client.untilServed(1);
  });
  const { failed } = await client.since(from);
  // nginx answers 502 when it is refused, and would wait for a minute otherwise.
  demandEqual('the errors without replicas', String(Object.keys(failed)), '502');
  demandEqual('the start of nginx', await nginxStart(), before);
  return [`${served}, without a restart of nginx`];
}

export const downAndUp: Step = {
  name: 'down-up',
  title: 'compose down and up',
  rate,
  interrupts: true,
  run: (operator) => startAgain(operator, 'h2'),
  tidy: placeReplicas,
};

export const move: Step = {
  name: 'move',
  title: 'move the replicas to another host',
  rate,
  interrupts: true,
  run: (operator) => startAgain(operator, 'h1'),
  tidy: placeReplicas,
};

export const killReplica: Step = {
  name: 'kill',
  title: 'kill a replica with -9',
  rate,
  interrupts: { outageMs: 1_000, slowestMs: 2_000 },
  prepare: placeReplicas,
  run: async (operator) => {
    const { hosts, client } = operator;
    const [replica] = await operator.replicas('h2');
    const inspect = (field: string): string => `docker inspect -f '{{.${field}}}' ${replica}`;
    await hosts.on('h2', `kill -9 $(${inspect('State.Pid')})`);
    await client.untilServed();
    await untilServing(operator, 'web', 'h2', 'h2');
    demandEqual('its restarts', await hosts.on('h2', inspect('RestartCount')), '1');
    return ['Docker restarted it, and it serves again'];
  },
};

export const cutOff: Step = {
  name: 'cut-off',
  title: 'cut off the host of two of three replicas',
  rate,
  // A waiting connection repeats its SYN after 1, 3 and 7 s.
  interrupts: { outageMs: 5_000, slowestMs: 8_000 },
  prepare: async (operator) => {
    await scale(operator, 'h1', 1);
    await untilServing(operator, 'web', 'h1', 'h2', 'h2');
  },
  run: async (operator) => {
    const { hosts, client } = operator;
    // Its link stays up, so nothing tells the others.
    await hosts.outside('ip link set to-h2 nomaster');
    try {
      await client.untilServed();
      await untilServing(operator, 'web', 'h1');
    } finally {
      await hosts.outside('ip link set to-h2 master br0');
    }
    await untilServing(operator, 'web', 'h1', 'h2', 'h2');
    return ['its replicas serve again after its return'];
  },
  tidy: placeReplicas,
};

/** Longer than any lease, and than a host stays up without its agent. */
const deadSeconds = 30;
const noRestart = '/run/systemd/system/skein@.service.d /run/systemd/system/skein-agent.service.d';

export const controlPlane: Step = {
  name: 'control-plane',
  title: `kill all managers, NATS and all agents for ${deadSeconds} s`,
  rate,
  run: async (operator) => {
    const { hosts, client } = operator;
    const units = ['skein@nats', ...(await operator.serviceUnits('h1')), 'skein-agent'].join(' ');
    await hosts.onAll(
      `for folder in ${noRestart}; do mkdir $folder; printf '[Service]\\nRestart=no\\n' >$folder/dead.conf; done
       systemctl daemon-reload`,
    );
    try {
      await hosts.onAll(`systemctl kill --kill-who=main --signal=KILL ${units}`);
      await client.untilServed(deadSeconds);
      for (const host of hostIds) {
        const { code } = await hosts.try(host, `systemctl is-active ${units}`);
        demand(code !== 0, `a service of Skein runs on ${host}`);
      }
    } finally {
      await hosts.onAll(`rm -r ${noRestart}; systemctl daemon-reload`);
      // The hosts share this machine's processors. If all their programs started at once, they would leave the application none.
      for (const unit of units.split(' ').reverse()) {
        for (const host of hostIds) {
          await hosts.on(host, `systemctl start ${unit}`);
          await client.untilServed(1).catch(() => undefined);
        }
      }
    }
    return [];
  },
};
