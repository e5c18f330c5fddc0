// Skein leaves Docker to its operator: it never starts it, projects outlive what people do while it
// is stopped, and a broken agent delays no container that does not use Skein.

import { SkeinError } from '@skein/contracts';
import { demand, demandEqual, secondsSince, soon } from './checks';
import { otherNameServer } from './changes/run-options';
import { busyboxArchive, demandNoWaitForPlugin, warningsOf } from './host-setup';
import { createNetwork } from './install';
import type { Operator, Step } from './step';
import { distributions } from './systems';

interface Row {
  /** For `--only engine/NAME`. */
  readonly name: string;
  /** Returns what it has seen. Afterwards the step starts Docker and the agent. */
  readonly run: (operator: Operator) => Promise<string>;
}

const host = 'h2';
const dataRoot = '/var/lib/docker';
const server = 'image: busybox, command: httpd -f -h /etc, init: true, restart: always';
/** It has each kind of network, and only this host uses them. */
const project = `version: "2.4"
services:
  plain: { ${server}, container_name: plain, networks: [plain] }
  late: { ${server}, container_name: late, networks: [late] }
  lasting: { ${server}, container_name: lasting, networks: { lasting: { ipv4_address: 10.96.0.77 } } }
  client: { ${server}, container_name: client, networks: [plain, late, lasting] }
  bridged: { ${server}, container_name: bridged, network_mode: bridge }
networks:
  plain: { driver: skein }
  late: { driver: skein, ipam: { driver: skein } }
  lasting: { external: true }`;
const compose = 'cd /root/local; docker-compose -f compose.yml';
/** Docker's unit allows only three starts in a minute. */
const startDocker = 'systemctl reset-failed docker; systemctl start docker';
const restartDocker = `systemctl stop docker; ${startDocker}`;
const backUp = `systemctl stop docker; rm -rf /disk/backup; cp -a ${dataRoot} /disk/backup`;
const wipe = `systemctl stop docker; rm -rf ${dataRoot}/*`;
const restore = `${wipe}; cp -a /disk/backup/. ${dataRoot}`;
const brokenUnit = '/run/systemd/system/skein-agent.service.d/broken.conf';
const signalAgent = (signal: string): string =>
  `systemctl kill --kill-who=main -s ${signal} skein-agent`;

/** It answers each query with 198.51.100.2. */
const nameServer = `import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 53))
header, record = map(bytes.fromhex, ["8180 0001 0001 0000 0000", "c00c 0001 0001 00000000 0004 c6336402"])
while True: query, client = s.recvfrom(512); s.sendto(query[:2] + header + query[12:] + record, client)`;

async function untilProjectRuns({ hosts }: Operator): Promise<void> {
  const script =
    'for name in plain late lasting; do timeout 5 wget -qO- http://$name/hostname; done';
  await soon(() => hosts.on(host, `docker exec client sh -ec '${script}'`));
}

/** Runs a command that starts Docker without a working agent. Returns how long that took. */
async function withoutAgent(operator: Operator, command: string): Promise<string> {
  const { hosts } = operator;
  const sinceMs = Date.now();
  const startedAt = performance.now();
  await hosts.on(host, `${command}; docker exec bridged true`);
  const seconds = secondsSince(startedAt);
  const refusal = await hosts.on(host, '! docker run --rm --network lasting busybox true 2>&1');
  demand(refusal.includes("Skein's agent is not running"), `docker run says: ${refusal}`);
  await demandNoWaitForPlugin(hosts, host, sinceMs);
  return `the container on Docker's bridge ran after ${seconds} s`;
}

const rows: readonly Row[] = [
  {
    name: 'cold-backup',
    run: async ({ hosts }) => {
      for (const command of [
        backUp,
        '! skein doctor',
        'systemctl restart skein-agent',
        'skein agent withdraw',
        '! skein docker enable-swarm',
        'dpkg -i /root/skein.deb',
        'skein status',
      ]) {
        await hosts.on(host, command);
        const { stdout } = await hosts.try(
          host,
          'systemctl is-active docker docker.socket | xargs',
        );
        demandEqual(`after ${command}, Docker and its socket`, stdout.trim(), 'inactive active');
      }
      return 'Docker stayed stopped through doctor, a restart of the agent and an upgrade';
    },
  },
  {
    name: 'moved-data',
    run: async (operator) => {
      const { hosts } = operator;
      // This folder is not on an overlay file system either.
      const moved = '/var/lib/containers/docker';
      await hosts.on(
        host,
        `systemctl stop docker; mkdir -p ${moved} /etc/docker; mv ${dataRoot}/* ${moved}
         echo '{ "data-root": "${moved}" }' >/etc/docker/daemon.json; ${startDocker}`,
      );
      try {
        await untilProjectRuns(operator);
      } finally {
        await hosts.on(
          host,
          `${wipe}; mv ${moved}/* ${dataRoot}; rm -r ${moved} /etc/docker/daemon.json`,
        );
      }
      return 'the project ran from another data root, and from the first one again';
    },
  },
  {
    name: 'empty-data',
    run: async (operator) => {
      await operator.hosts.on(host, `${backUp}; ${wipe}; ${startDocker}`);
      try {
        await operator.untilEngineHas(host, 'lasting');
        await operator.hosts.on(host, 'systemctl restart skein-agent');
        // It waits until the agent has compared the engine's networks with the cluster's.
        await createNetwork(operator, 'meanwhile');
        await operator.skein('network delete meanwhile --yes');
        await operator.skein('network show local-plain');
      } finally {
        await operator.hosts.on(host, restore);
      }
      return 'Docker ran without its data, which was then restored';
    },
  },
  {
    name: 'older-data',
    run: async (operator) => {
      const { hosts } = operator;
      await hosts.on(
        host,
        `${backUp}; ${startDocker}; ${compose} up -d --force-recreate; ${restore}; ${startDocker}`,
      );
      await untilProjectRuns(operator);
      await hosts.on(host, `${compose} down`);
      await soon(() =>
        hosts.on('h1', 'skein network list >/root/networks; ! grep local- /root/networks'),
      );
      await hosts.on(host, `${restore}; ${startDocker}`);
      // The network of `plain` is gone, and Docker's object for it has that network's id.
      await soon(() =>
        hosts.on(host, 'docker exec late true; ! docker network inspect local_plain'),
      );
      await hosts.on(host, `${compose} up -d --force-recreate`);
      return 'a backup was restored over new containers, and after `compose down`';
    },
  },
  {
    name: 'restarting-agent',
    run: async ({ hosts }) => {
      await hosts.on(
        host,
        `for restart in 'systemctl restart --no-block skein-agent' '${signalAgent('KILL')}'; do
           $restart; docker run --rm --network lasting busybox true
         done`,
      );
      return 'a container without a restart policy waited for a restarted and for a killed agent';
    },
  },
  {
    name: 'masked-agent',
    run: async (operator) => {
      const { hosts } = operator;
      await hosts.on(host, 'systemctl mask --now skein-agent');
      const restart = await withoutAgent(operator, restartDocker);
      await hosts.shutDown(host);
      await hosts.boot(host);
      return `in a restart, ${restart}; in a boot, ${await withoutAgent(operator, 'systemctl start docker')}`;
    },
  },
  {
    name: 'broken-agent',
    run: async (operator) => {
      await operator.hosts.on(
        host,
        `printf '[Service]\\nEnvironment=SKEIN_LOG_LEVEL=wrong' | install -D -m 644 /dev/stdin ${brokenUnit}
         systemctl daemon-reload; systemctl restart --no-block skein-agent`,
      );
      return withoutAgent(operator, restartDocker);
    },
  },
  {
    name: 'frozen-agent',
    run: (operator) =>
      withoutAgent(operator, `${signalAgent('STOP')}; ${restartDocker}`).finally(() =>
        operator.hosts.on(host, signalAgent('CONT')),
      ),
  },
  {
    name: 'podman-dns',
    run: async ({ hosts, variant }) => {
      if (!distributions[variant.distribution].hasPodman5) return 'left out: it needs Podman 5';
      await hosts.outside(`ip address replace ${otherNameServer}/24 dev br0`);
      hosts.serveNames(otherNameServer, 'special.test=198.51.100.1');
      const lookUp = 'nslookup -type=a special.test.';
      const run = 'podman run --rm --init --network lasting';
      const inNetwork = '10.96.0.53';
      await hosts.on(
        host,
        `${busyboxArchive} | podman import -q - busybox
         docker run -d --name server --network lasting --ip ${inNetwork} shop python3 -c '${nameServer}'
         ${run} -d --name asker --dns ${otherNameServer} busybox sleep infinity`,
      );
      try {
        for (const address of [otherNameServer, inNetwork])
          await soon(() => hosts.on(host, `podman exec asker ${lookUp} ${address}`));
        // Each query is the first thing that its container does.
        for (const script of [
          `${run} --dns ${otherNameServer} busybox ${lookUp} | grep 198.51.100.1`,
          `${run} --dns ${inNetwork} busybox ${lookUp} | grep 198.51.100.2`,
          `${run} --dns ${otherNameServer} busybox wget -qO- http://lasting/hostname`,
          `${run} busybox ${lookUp} | grep NXDOMAIN`,
          `systemctl stop skein-agent; podman exec asker ${lookUp}`,
        ])
          await hosts.on(host, script);
      } finally {
        await hosts.on(
          host,
          'systemctl start skein-agent; podman rm -f asker; docker rm -f server',
        );
      }
      return '`podman run --dns` worked for the first query, with a server outside and in the network';
    },
  },
];

const repair = `rm -rf $(dirname ${brokenUnit}); systemctl unmask skein-agent; systemctl daemon-reload
  systemctl start skein-agent; ${startDocker}`;

export const engine: Step = {
  name: 'engine',
  title: 'stop Docker, move and restore its data, and run it without a working agent',
  rowNames: rows.map(({ name }) => name),
  // A swarm's state is in the data root too.
  isFor: ({ swarm, adopt }) => !swarm && !adopt,
  interrupts: true,
  prepare: async (operator) => {
    await operator.skein('network create lasting --subnet 10.96.0.0/24');
    await operator.untilEngineHas(host, 'lasting');
    await operator.hosts.on(
      host,
      `${busyboxArchive} | docker import - busybox
       mkdir /root/local; echo '${project}' >/root/local/compose.yml; ${compose} up -d`,
    );
    await untilProjectRuns(operator);
  },
  run: async (operator, { saw, failed, isChosen }) => {
    const { hosts } = operator;
    for (const { name, run } of rows.filter((row) => isChosen(row.name))) {
      try {
        const seen = await run(operator).finally(() => soon(() => hosts.on(host, repair)));
        await untilProjectRuns(operator);
        saw(`${name}: ${seen}`);
      } catch (thrown) {
        // The run was canceled.
        if (thrown instanceof SkeinError) throw thrown;
        failed([`${name}: ${String(thrown)}`, ...(await warningsOf(hosts, host))].join('\n      '));
        await hosts.try(host, `${compose} up -d --force-recreate`);
      }
    }
    await soon(() => operator.skein('address audit'));
    return [];
  },
  tidy: async (operator) => {
    await operator.hosts.on(host, `${compose} down; rm -rf /root/local /disk/backup`);
    await soon(() => operator.skein('network delete lasting --yes'));
  },
};
