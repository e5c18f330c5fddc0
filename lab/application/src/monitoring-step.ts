// The real Prometheus with the files of deploy/observability and the commands of docs/guides/monitoring.md.

import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import { demand, demandEqual, soon } from './checks';
import { Guide, makeImage } from './guide';
import { addressOf, hostIds } from './hosts';
import type { Operator, Step } from './step';
import { distributions } from './systems';

const guide = new Guide('monitoring.md', '/root/observability');
const image = 'prom/prometheus:v3';
const exporterHosts = ['h2', 'h3'] as const;
/** Serves one metric at every path. */
const exporter = `from http.server import *
class Metrics(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200); self.send_header("Content-Type", "text/plain"); self.end_headers()
        self.wfile.write(b"orders_total 7")
        self.wfile.write(bytes([10]))
HTTPServer(("", 9100), Metrics).serve_forever()`;

type Series = Readonly<Record<string, string>>;

export const monitoring: Step = {
  name: 'monitoring',
  title: 'scrape all services, agents and labelled containers with Prometheus',
  isFor: ({ distribution, adopt }) => distributions[distribution].compose === 2 && !adopt,
  prepare: async (operator) => {
    const program = { program: 'current-prometheus', user: 'nobody', dataFolder: '/prometheus' };
    await makeImage(operator, 'h1', { tag: image, ...program });
  },
  run: async (operator) => {
    await start(operator);
    return [await findsAll(operator), await dashboardWorks(operator), await alertsWork(operator)];
  },
  tidy: async (operator) => {
    const { hosts } = operator;
    await hosts.on('h1', `cd /root/observability; docker-compose down -v; docker rmi ${image}`);
    for (const host of exporterHosts)
      await hosts.on(host, `docker rm -f orders-${host} plain-${host}`);
    await soon(() => operator.skein('network delete monitoring --yes'));
  },
};

async function start(operator: Operator): Promise<void> {
  const { hosts } = operator;
  await hosts.on('h1', guide.command(operator, 'cp -r /usr/lib/skein/deploy/observability /root/'));
  for (const command of [
    'skein network create monitoring --discovery',
    'skein token create prometheus --role viewer | head -n 1 >token',
    'chown 65534 token && chmod 600 token',
    'cp /etc/skein/ca.pem .',
    `sed -i s/MANAGER/${addressOf('h1')}/ prometheus.yml`,
    'chmod a+rX . *.yml ca.pem',
  ])
    await guide.type(operator, 'h1', command);
  for (const host of exporterHosts) {
    await operator.untilEngineHas(host, 'monitoring');
    const labelled = guide.command(
      operator,
      '--network monitoring --label prometheus.io/port=9100',
    );
    await hosts.on(
      host,
      `docker run -d --init --name orders-${host} ${labelled} shop python3 -c '${exporter}'`,
    );
    await operator.run(host, `plain-${host}`, '--network monitoring');
  }
  await guide.type(operator, 'h1', 'docker compose up -d');
}

/** The labels of the series that the expression gives. */
async function query({ hosts }: Operator, expression: string): Promise<Series[]> {
  const url = `localhost:9090/api/v1/query?query=${encodeURIComponent(expression)}`;
  const answer = await hosts.on('h1', `docker exec monitoring-prometheus-1 curl -fsS '${url}'`);
  const { data } = JSON.parse(answer) as { data: { result: { metric: Series }[] } };
  return data.result.map(({ metric }) => metric);
}

function untilSeries(
  operator: Operator,
  expression: string,
  labels: readonly string[],
  wanted: readonly string[],
): Promise<void> {
  return soon(async () => {
    const series = await query(operator, expression);
    const found = series.map((each) => labels.map((name) => each[name]).join(' '));
    demandEqual(expression, found.sort().join(', '), wanted.toSorted().join(', '));
  });
}

async function findsAll(operator: Operator): Promise<string> {
  const managers = operator.variant.sites ? ['h1'] : hostIds;
  const services = ['consensus', 'ipam', 'registry', 'gateway'];
  const processes = [
    ...managers.flatMap((host) => services.map((service) => `${host} ${service}`)),
    ...hostIds.map((host) => `${host} host-agent`),
  ];
  await untilSeries(operator, 'skein_nats_connected == 1', ['host', 'service'], processes);
  await untilSeries(operator, 'up{job="skein"}', ['host', 'service'], processes);
  const containers = exporterHosts.map((host) => `orders-${host}`);
  await untilSeries(operator, 'orders_total == 7', ['container'], containers);
  await untilSeries(operator, 'up{job="containers"}', ['container'], containers);
  const [build] = await operator.hosts
    .on('h1', 'docker exec monitoring-prometheus-1 program --version')
    .then((text) => /\d+\.\d+\.\d+/.exec(text) ?? []);
  return `Prometheus ${build} scrapes ${processes.length} services and agents, and the ${containers.length} containers with the label`;
}

async function dashboardWorks(operator: Operator): Promise<string> {
  const file = join(operator.sources.home, 'deploy/observability/dashboard.json');
  const { panels } = JSON.parse(readOwnFile(file)) as {
    panels: { targets?: { expr: string }[] }[];
  };
  const expressions = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  // A cluster in order has no repairs and no failed requests, and one manager has no followers.
  const mayBeEmpty = /skein_repairs|code!="ok"|skein_raft_member_lag/;
  const netns = '/run/netns/monitored';
  await operator.hosts.on('h1', 'ip netns add monitored');
  try {
    for (const expression of expressions) {
      await soon(async () => {
        const series = await query(operator, expression.replaceAll('$__rate_interval', '1m'));
        if (series.length > 0 || mayBeEmpty.test(expression)) return;
        // Rates need work between two scrapes.
        await operator.skein(
          `endpoint create monitoring --name monitored --host h1 --netns ${netns}`,
        );
        await operator.skein('endpoint delete monitoring monitored --yes');
        demand(false, `the dashboard shows nothing for ${expression}`);
      });
    }
  } finally {
    await operator.hosts.on('h1', 'ip netns delete monitored');
  }
  return `all ${expressions.length} queries of the dashboard work`;
}

async function alertsWork(operator: Operator): Promise<string> {
  const labels = ['alertname', 'instance'];
  await untilSeries(operator, 'ALERTS', labels, []);
  try {
    // Not that of h3: its host may be down before the next scrape, and the application would lose the name of its cache.
    await operator.hosts.on('h1', 'systemctl stop skein-agent');
    const alert = 'ALERTS{alertname="SkeinProcessDown"}';
    await untilSeries(operator, alert, labels, ['SkeinProcessDown host-agent/h1']);
  } finally {
    await operator.hosts.on('h1', 'systemctl start skein-agent');
  }
  return 'no alert is raised until an agent stops, and then that agent is named';
}
