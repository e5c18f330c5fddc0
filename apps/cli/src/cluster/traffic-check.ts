// skein cluster test: starts a test with real traffic, and shows its progress and results. The cluster runs it and cleans up, so this
// process may end at any time. Exit code 5 if a check has failed.

import { setTimeout as delay } from 'node:timers/promises';
import { colors, type Output } from '@skein/cli-output';
import type { OutsideServer, TestCheck, TestReport } from '@skein/contracts';
import { invalidField } from '../framework/invalid-field';
import type { Session } from '../framework/session';
import { listed } from '../output/texts';

const pollMs = 250;
/** In a larger cluster, the table leaves out the hosts that have passed everything. */
const maxRows = 20;
const styles = {
  passed: { mark: '✔', color: colors.green },
  warning: { mark: '!', color: colors.yellow },
  skipped: { mark: '!', color: colors.yellow },
  failed: { mark: '✘', color: colors.red },
};
const stages = {
  waiting: 'waiting for another test',
  running: '',
  cleaning: 'cleaning up',
  done: '',
};

export async function test(
  { api, out }: Session,
  { hosts, outside }: { hosts?: string[]; outside?: string },
): Promise<void> {
  const request = { hosts, outside: outside === undefined ? undefined : serverOf(outside) };
  let report = await api.post('/v1/cluster/tests', request);
  const bar = out.bar('testing');
  try {
    while (report.state !== 'done') {
      bar.at(report.steps.done, report.steps.total, stages[report.state]);
      await delay(pollMs);
      report = await api.get('/v1/cluster/tests/{test}', { test: report.id });
    }
  } finally {
    bar.end();
  }
  out.show(report, () => reportText(report, out));
  if (!report.ok) process.exitCode = 5;
}

export function serverOf(text: string): OutsideServer {
  const [, host, port] = /^([^\s:/[\]]+):(\d{1,5})$/.exec(text.trim()) ?? [];
  if (host !== undefined) return { host, port: Number(port) };
  const expected = 'expected HOST:PORT with a name or an IPv4 address, as in example.com:443';
  throw invalidField('outside', expected);
}

export function reportText(report: TestReport, out: Pick<Output, 'table'>): string {
  const { hosts, findings, leftovers } = report;
  const checks = [...new Set(hosts.flatMap((host) => Object.keys(host.checks) as TestCheck[]))];
  const shown = hosts.filter(
    (host) => hosts.length <= maxRows || checks.some((check) => host.checks[check] !== 'passed'),
  );
  const rows = shown.map((host) => [
    host.name,
    ...checks.map((check) => host.checks[check]).map((each) => each && styles[each].color(each)),
  ]);
  const lines = findings.map(({ result, hosts: names, checks: own, detail }) => {
    const head = `${listed(names, maxRows)} (${own.join(', ')})`;
    return `${styles[result].color(styles[result].mark)} ${colors.bold(head)}: ${detail}`;
  });
  if (leftovers.length > 0) {
    const detail = 'the cluster deletes these networks when their hosts answer or are down';
    lines.push(`${colors.yellow('!')} ${colors.bold(leftovers.join(', '))}: ${detail}`);
  }
  const table = out.table(['host', ...checks], rows, `every host has passed: ${checks.join(', ')}`);
  return [table, '', ...lines, summary(report)].join('\n');
}

function summary({ ok, hosts, pairs, elapsedMs }: TestReport): string {
  const results = hosts.flatMap(({ checks }) => Object.values(checks));
  const counts = Object.keys(styles).flatMap((result) => {
    const { length } = results.filter((each) => each === result);
    return length === 0 ? [] : `${length} ${result === 'warning' ? 'with a warning' : result}`;
  });
  const { mark, color } = styles[ok ? 'passed' : 'failed'];
  const scope = pairs.total === 0 ? 'one host' : `${pairs.tested} of ${pairs.total} pairs of hosts`;
  return `${color(mark)} ${counts.join(', ')}; ${scope}; ${(elapsedMs / 1_000).toFixed(1)} s`;
}
