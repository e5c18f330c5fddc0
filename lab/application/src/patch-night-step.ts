// Patch night, as in docs/runbooks/patch-night.md: each host restarts Docker and then reboots, while a load balancer spreads the requests
// over all hosts. The balancer repeats only connections that a host has not accepted, so it hides no request that Skein loses.

import { demand, demandEqual, soon, timed } from './checks';
import { addressOf, hostIds, internetAddress, type HostId } from './hosts';
import { scale, untilServing } from './service-steps';
import type { Findings, Operator, Step } from './step';

const balancerPort = 8088;
/** The example's only Redis would be away with its host, so the requests take the path that needs no Redis. */
const balancerUrl = `http://${internetAddress}:${balancerPort}/health`;
const balancerConfiguration = `
listen hosts
  bind ${internetAddress}:${balancerPort}
  mode tcp
  balance roundrobin
  retries 3
  option redispatch 1
  timeout connect 1s
  timeout client 30s
  timeout server 30s
  default-server check inter 1s
${hostIds.map((host) => `  server ${host} ${addressOf(host)}:80`).join('\n')}
`;
/** nginx has no health check in the example. Without one, it would get connections before it listens. */
const checkNginx = 'service update shop-front nginx --check tcp:80';

/** Two hosts have each service, so that one always stays. */
async function untilAllServe(operator: Operator): Promise<void> {
  await untilServing(operator, 'web', 'h1', 'h2', 'h2');
  await untilServing(operator, 'nginx', 'h1', 'h3');
}

const otherThan = (host: HostId): HostId => (host === 'h1' ? 'h2' : 'h1');

async function reboot(operator: Operator, host: HostId): Promise<void> {
  await operator.hosts.shutDown(host);
  await operator.hosts.boot(host);
  await soon(() => operator.skein('doctor', host));
}

/** Runs the work, and tells how the requests of that time have ended. */
async function counted(
  { client }: Operator,
  { saw }: Findings,
  what: string,
  work: () => Promise<void>,
): Promise<void> {
  const from = client.sent;
  await work();
  const { sent, failed, slowestMs } = await client.since(from);
  const failures = Object.entries(failed).map(([reason, count]) => `${count} ${reason}`);
  saw(
    `${what}: of ${sent} requests, ${failures.join(', ') || 'none'} failed; the slowest took ${slowestMs} ms`,
  );
}

async function drainAndReboot(operator: Operator, host: HostId): Promise<void> {
  const manager = otherThan(host);
  const drained = await operator.skein(`host drain ${host} --traffic`, manager);
  demand(/[1-9]\d* backends withdrawn/.test(drained), `the drain says: ${drained}`);
  await untilServing(operator, 'web', 'h1');
  await reboot(operator, host);
  await soon(async () => {
    // A host that reaches no manager in time starts the containers that it had.
    if ((await operator.replicas(host).catch(() => [])).length === 2) return;
    const shown = await operator.skein('status', host);
    demand(shown.includes(operator.containerOf('web')), `status names no container: ${shown}`);
  });
  await timed('undrain ended', () => operator.skein(`host undrain ${host}`, manager));
  demandEqual('the replicas that run', String((await operator.replicas(host)).length), '2');
}

async function patchAll(operator: Operator, findings: Findings): Promise<void> {
  for (const host of hostIds) {
    await counted(operator, findings, `${host} restarts Docker`, async () => {
      await operator.hosts.on(host, 'systemctl restart docker');
      await untilAllServe(operator);
    });
    await counted(operator, findings, `${host} reboots`, async () => {
      await reboot(operator, host);
      await untilAllServe(operator);
      await soon(async () => {
        const status = await operator.skein('cluster status', host);
        demand(status.includes('tolerates 1 more failure'), `the next one must wait: ${status}`);
      });
    });
  }
  await counted(operator, findings, 'h2 is drained, reboots and is undrained', async () => {
    await drainAndReboot(operator, 'h2');
    await untilAllServe(operator);
  });
}

export const patchNight: Step = {
  name: 'patch-night',
  title: 'restart Docker on each host, and reboot it',
  prepare: async (operator) => {
    await operator.skein(checkNginx);
    await scale(operator, 'h1', 1);
    await operator.compose('h3', 'up -d nginx');
    await untilAllServe(operator);
  },
  run: async (operator, findings) => {
    const { hosts, client } = operator;
    await hosts.outside('printf %s "$1" >"$world/haproxy.cfg"', balancerConfiguration);
    const stopBalancer = hosts.startScript('exec haproxy -q -db -f "$world/haproxy.cfg"');
    try {
      await soon(() => hosts.outside('ss -Hltn | grep -F ":$1 "', String(balancerPort)));
      await client.sendTo(balancerUrl);
      await patchAll(operator, findings);
    } finally {
      await client.sendTo();
      await stopBalancer();
    }
    return [];
  },
  tidy: async (operator) => {
    // A failure may have left the host drained.
    await operator.skein('host undrain h2');
    await operator.compose('h3', 'rm --stop --force nginx');
    await operator.compose('h1', 'rm --stop --force web');
    await operator.skein('service update shop-front nginx --check none');
  },
};
