// A clean reboot of h3 while a container on h1 calls a service that has backends on h2 and h3.
// Those of h3 belong to units that know nothing of Skein: one that runs Compose, and a Quadlet.

import { demand, demandEqual, soon } from '../checks';
import { busyboxArchive } from '../host-setup';
import type { Check, Cluster } from './cluster';

/** Answers with its argument. At the stop signal it closes its port, and finishes its requests. */
const server = `mkdir -p /www; echo $1 >/www/index.html
httpd -f -h /www & trap "kill $!; sleep 3; exit" TERM; wait`;

const project = (answer: string): string => `
services:
  web:
    image: busybox
    command: sh /srv/server ${answer}
    volumes: ["/srv:/srv"]
    labels: { skein.hosts: "h2,h3" }
networks:
  default: { name: clear, external: true }`;

const composeUnit = `
[Unit]
After=docker.service
[Service]
Type=oneshot
RemainAfterExit=yes
WorkingDirectory=/srv
ExecStart=docker-compose up -d
ExecStop=docker-compose down
Restart=on-failure
RestartSec=3
[Install]
WantedBy=multi-user.target`;

const quadlet = `
[Container]
Image=localhost/busybox
Exec=sh /srv/server quadlet
Volume=/srv:/srv
Network=clear
NetworkAlias=web
[Service]
Restart=on-failure
RestartSec=3
[Install]
WantedBy=default.target`;

/** The requests overlap, so that one which hangs hides no others. */
const client = `until [ -e /srv/end ]; do (timeout 20 wget -qO- http://web 2>&1 || echo failed $(date +%T)) >>/srv/answers & sleep 0.1; done; wait`;
const backends = ['h2', 'h3', 'quadlet'];

async function startBackends(cluster: Cluster): Promise<void> {
  const { hosts } = cluster;
  for (const host of ['h2', 'h3'] as const) {
    await hosts.on(
      host,
      `echo '${server}' >/srv/server; echo '${project(host)}' >/srv/compose.yml
       echo '${composeUnit}' >/etc/systemd/system/web.service; systemctl -q enable --now web`,
    );
  }
  await cluster.skein('service update clear web --check tcp:80');
  await hosts.on(
    'h3',
    `${busyboxArchive} | podman import -q - localhost/busybox; mkdir -p /etc/containers/systemd
     echo '${quadlet}' >/etc/containers/systemd/pod.container; systemctl daemon-reload; systemctl start pod`,
  );
}

const answersOf = async ({ hosts }: Cluster): Promise<string[]> =>
  (await hosts.on('h1', 'touch /srv/answers; cat /srv/answers')).split('\n');

async function untilAllAnswer(cluster: Cluster): Promise<void> {
  const from = (await answersOf(cluster)).length;
  await soon(async () => {
    const answers = (await answersOf(cluster)).slice(from);
    demandEqual(
      'the backends that answer',
      String(backends.filter((name) => answers.includes(name))),
      String(backends),
    );
  });
}

export const reboot: Check = {
  name: 'reboot',
  run: async (cluster) => {
    const { hosts } = cluster;
    await startBackends(cluster);
    await hosts.on(
      'h1',
      `docker run -d --init --name client --network clear -v /srv:/srv busybox sh -c '${client}'`,
    );
    try {
      await untilAllAnswer(cluster);
      await hosts.shutDown('h3');
      await hosts.boot('h3');
      await untilAllAnswer(cluster);
    } finally {
      await hosts.on('h1', 'touch /srv/end; docker wait client');
    }
    const answers = await answersOf(cluster);
    const failures = answers.filter((answer) => !backends.includes(answer));
    demand(failures.length === 0, `requests have failed: ${[...new Set(failures)].join('; ')}`);
    await soon(() => cluster.inside('h2', 'encrypted', 'timeout 20 wget -qO- http://encrypted-h3'));
    await soon(() => cluster.skein('doctor'));
    // systemd breaks a cycle in the order of units by leaving one of them out.
    await soon(() =>
      hosts.on('h3', 'systemctl is-active skein-shutdown; ! journalctl -b | grep "ordering cycle"'),
    );
    return `none of ${answers.length} requests failed`;
  },
};
