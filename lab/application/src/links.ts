// Cuts one link or closes one port in a cluster of three managers and a worker. Each gateway must
// keep writing, and each host must keep starting containers. The report has the longest pauses.

import { setTimeout as delay } from 'node:timers/promises';
import { runCheck, type CheckReport } from './check-report';
import { demand, soon } from './checks';
import { addSmallHost, joinCommandIn } from './host-setup';
import { addressOf, hostIds, Hosts, type HostId } from './hosts';
import { demandMachine, system, withPackage, type RunOptions } from './systems';

interface Roles {
  readonly leader: HostId;
  readonly follower: HostId;
  readonly third: HostId;
}

/** The host that drops arriving packets, and which. */
type Drop = readonly [on: HostId, match: string];

const worker = 'h4';
const allHosts = [...hostIds, worker] as const;
const from = (host: HostId): string => `ip saddr ${addressOf(host)}`;
const between = (one: HostId, other: HostId): Drop[] => [
  [one, from(other)],
  [other, from(one)],
];
const closed = (host: HostId, port: number): Drop[] => [
  [host, `iifname eth0 tcp dport ${port}`],
  [host, `iifname eth0 tcp sport ${port}`],
];

const faults: Readonly<Record<string, (roles: Roles) => Drop[]>> = {
  'leader and follower': ({ leader, follower }) => between(leader, follower),
  'follower to leader': ({ leader, follower }) => [[leader, from(follower)]],
  'leader to follower': ({ leader, follower }) => [[follower, from(leader)]],
  'two followers': ({ follower, third }) => between(follower, third),
  'worker and leader': ({ leader }) => between(worker, leader),
  'routes of the leader': ({ leader }) => closed(leader, 6_222),
  'routes of a follower': ({ follower }) => closed(follower, 6_222),
  'clients of the leader': ({ leader }) => closed(leader, 4_222),
};

/** Longer than any pause that a cut may cause. */
const leastCutMs = 15_000;

/** Returns programs that print the time of each success. Only a manager gives a chosen address. */
function loadsOf(host: HostId) {
  const put = JSON.stringify({ success: [{ type: 'put', key: `/links/${host}`, value: '1' }] });
  const write = `setInterval(() => fetch(process.env.SKEIN_URL + "/v1/kv/txn", {
    method: "POST", body: JSON.stringify(${put}), signal: AbortSignal.timeout(1000),
    headers: { authorization: "Bearer " + process.env.SKEIN_TOKEN, "content-type": "application/json" },
  }).then(({ ok }) => ok && console.log(String(Date.now())), () => {}), 250)`;
  const writes = `set -a; . /etc/skein/client.env
    NODE_EXTRA_CA_CERTS=$SKEIN_CA exec /usr/lib/skein/node -e '${write}'`;
  const address = `10.99.${host.slice(1)}.$((n % 250 + 2))`;
  const starts = `n=0; while sleep 1; do n=$((n + 1))
    docker run --rm --network links --ip ${address} busybox true && date +%s%3N; done`;
  return host === worker ? { starts } : { writes, starts };
}

export async function runLinks(options: RunOptions) {
  const { home, signal, step, detail } = options;
  await demandMachine('links', [], signal);
  const hostSystem = await system('host', 'debian-13', options);
  return withPackage(options, async (debianPackage) => {
    const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
    const checks: CheckReport[] = [];
    await hosts.start();
    try {
      step('set up three managers and a worker');
      await setUp(hosts, debianPackage);
      for (const [name, dropsOf] of Object.entries(faults)) {
        step(name);
        const report = await runCheck(name, async () =>
          tryFault(hosts, dropsOf(await rolesIn(hosts))),
        );
        signal.throwIfAborted();
        checks.push(report);
        detail(report.text);
      }
    } finally {
      await hosts.stop();
    }
    return { passed: checks.every(({ passed }) => passed), checks };
  });
}

async function setUp(hosts: Hosts, debianPackage: string): Promise<void> {
  await Promise.all(allHosts.map((host) => addSmallHost(hosts, host, debianPackage)));
  const join = joinCommandIn(await hosts.on('h1', 'skein init'));
  await Promise.all(allHosts.slice(1).map((host) => hosts.on(host, join)));
  await hosts.on(
    'h1',
    'skein host promote h2; skein host promote h3; skein network create links --subnet 10.99.0.0/16',
  );
  for (const host of allHosts) {
    await soon(() => hosts.on(host, 'docker network inspect links'));
    for (const [name, script] of Object.entries(loadsOf(host))) {
      const start = `systemd-run -p StandardOutput=append:/root/${name} sh /root/${name}.sh`;
      await hosts.on(host, `cat >/root/${name}.sh <<'END'\n${script}\nEND\n${start}`);
    }
  }
}

async function rolesIn(hosts: Hosts): Promise<Roles> {
  const status = await soon(() => hosts.on('h1', 'skein cluster status --json'));
  const { leaderId: leader } = JSON.parse(status) as { leaderId: HostId };
  const [follower = 'h1', third = 'h1'] = hostIds.filter((host) => host !== leader);
  return { leader, follower, third };
}

async function tryFault(hosts: Hosts, drops: readonly Drop[]): Promise<string> {
  await longestPauses(hosts, Date.now(), Date.now());
  const cutAt = Date.now();
  const table = 'add table ip cut; add chain ip cut in { type filter hook input priority -50; }';
  await Promise.all(
    drops.map(([host, match]) =>
      hosts.on(host, `nft '${table}; add rule ip cut in ${match} drop'`),
    ),
  );
  try {
    await delay(leastCutMs);
    return await longestPauses(hosts, cutAt, Date.now());
  } finally {
    for (const [host] of drops) await hosts.on(host, `nft '${table}; delete table ip cut'`);
    // The next fault must find each process on its own server again.
    await soon(async () => {
      const list = await hosts.on('h1', 'skein problem list');
      demand(!/route_missing|path_broken|host_down|member_unhealthy/.test(list), list);
    });
    await delay(5_000);
  }
}

/** Waits until each load has succeeded after `untilMs`, and names its longest pause since `sinceMs`. */
async function longestPauses(hosts: Hosts, sinceMs: number, untilMs: number): Promise<string> {
  const ofHost = async (host: HostId, load: string): Promise<string> => {
    const times = await soon(async () => {
      const all = (await hosts.on(host, `cat /root/${load}`)).split('\n').map(Number);
      demand((all.at(-1) ?? 0) > untilMs, `no more ${load} on ${host}`);
      return [sinceMs, ...all.filter((atMs) => atMs > sinceMs)];
    });
    const pauseMs = Math.max(...times.map((atMs, at) => atMs - (times[at - 1] ?? atMs)));
    return `${host} ${(pauseMs / 1_000).toFixed(1)} s`;
  };
  const writes = await Promise.all(hostIds.map((host) => ofHost(host, 'writes')));
  const starts = await Promise.all(allHosts.map((host) => ofHost(host, 'starts')));
  return `writes: ${writes.join(', ')}; starts: ${starts.join(', ')}`;
}
