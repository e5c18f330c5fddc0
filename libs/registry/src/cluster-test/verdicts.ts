// Turns the results of probes into one result for each host and check, with the reason and the remedy. Pure.

import {
  hostNames,
  testChecks,
  type TestCheck,
  type TestReport,
  type TestResult,
} from '@skein/contracts';

export interface Outcome {
  readonly check: TestCheck;
  /** Its name. */
  readonly host: string;
  readonly result: TestResult;
  /** Hosts with the same text share a finding. */
  readonly detail?: string;
}

export interface PathEnd {
  readonly name: string;
  readonly vxlanPort: number;
  /** The first of its two. */
  readonly tunnelPort: number;
  readonly underlayMtu: number;
}

/** One direction between two hosts. */
export interface Path {
  readonly from: PathEnd;
  readonly to: PathEnd;
  /** `tunnel`: in an encrypted network, or between sites. */
  readonly via: 'vxlan' | 'tunnel';
  /** Not even small packets arrive in this direction. */
  readonly isLost: boolean;
  /** If only small packets come back: the largest packet that the underlay carries. */
  readonly carriedMtu?: number | undefined;
}

const byGravity: readonly TestResult[] = ['failed', 'warning', 'skipped', 'passed'];
/** Keeps the report of a large cluster within one message. The gravest come first. */
const maxFindings = 200;

/** One broken host breaks its paths to all others. So each fault is charged to the host with the most of them, not to its peers. */
export function judgePaths(check: TestCheck, paths: readonly Path[]): Outcome[] {
  const faulty = paths.filter(({ isLost, carriedMtu }) => isLost || carriedMtu !== undefined);
  const kindOf = ({ isLost, via }: Path): string => (isLost ? via : 'small');
  const failures = [...Map.groupBy(faulty, kindOf).values()].flatMap(blame);
  const broken = new Set(faulty.flatMap(({ from, to }) => [keyOf(from, to), keyOf(to, from)]));
  const working = paths.filter(({ from, to }) => !broken.has(keyOf(from, to)));
  const passed = new Set(working.flatMap(endsOf));
  const blamed = new Set(failures.map(({ host }) => host));
  const others = [...new Set(paths.flatMap(endsOf))].filter((host) => !blamed.has(host));
  return [
    ...failures.map((failure): Outcome => ({ check, result: 'failed', ...failure })),
    ...others.map((host): Outcome => {
      if (passed.has(host)) return { check, host, result: 'passed' };
      return { check, host, result: 'skipped', detail: hiddenByPaths };
    }),
  ];
}

export const hiddenByPaths = 'no result, since paths to other hosts have failed';

const keyOf = (from: PathEnd, to: PathEnd): string => `${from.name} ${to.name}`;
const endsOf = ({ from, to }: Path): string[] => [from.name, to.name];

function blame(faulty: readonly Path[]): { host: string; detail: string }[] {
  const failures = [];
  for (let left = faulty; left.length > 0;) {
    const scores = new Map<string, number>();
    for (const { from, to } of left) {
      // The receiver counts more, since firewalls usually filter what comes in.
      scores.set(to.name, (scores.get(to.name) ?? 0) + 3);
      scores.set(from.name, (scores.get(from.name) ?? 0) + 2);
    }
    const [host] = [...scores].reduce((most, each) => (each[1] > most[1] ? each : most));
    const own = left.filter((path) => endsOf(path).includes(host));
    // With one pair that fails in both directions, nothing tells which end is at fault.
    const ends = [...new Set(own.flatMap(endsOf))];
    const suspects = ends.length === 2 && own.length === 2 ? ends : [host];
    const detail = pathFault(host, own, suspects.join(' and '));
    failures.push(...suspects.map((suspect) => ({ host: suspect, detail })));
    left = left.filter((path) => !endsOf(path).includes(host));
  }
  return failures;
}

/** The paths all have this host at one end, and the same kind of fault. */
function pathFault(host: string, paths: readonly Path[], suspects: string): string {
  const ends = paths.flatMap(({ from, to }) => [from, to]);
  const own = ends.find(({ name }) => name === host) as PathEnd;
  const others = [...new Set(ends)].filter(({ name }) => name !== host);
  if (others.length === 0)
    return `packets between two sandboxes on ${host} are lost: see \`skein host show ${host}\``;
  const peers = hostNames(others.toSorted(byName));
  const [{ isLost, via }] = paths as [Path];
  if (!isLost) {
    const mtu = Math.min(...paths.map(({ carriedMtu = Infinity }) => carriedMtu));
    return `only small packets pass between ${host} and ${peers}: the path has an MTU of ${mtu}, but Skein assumes ${own.underlayMtu}; raise it, or set SKEIN_UNDERLAY_MTU=${mtu} in /etc/skein/agent.env on ${suspects}, and restart the agent`;
  }
  const ports =
    via === 'vxlan'
      ? `${own.vxlanPort}/udp (VXLAN)`
      : `${own.tunnelPort}/udp and ${own.tunnelPort + 1}/udp (WireGuard)`;
  return paths.every(({ to }) => to.name === host)
    ? `no packets arrive at ${host} from ${peers}: open ${ports} on ${host}, and in firewalls before it`
    : `no packets pass between ${host} and ${peers}: open ${ports} on these hosts, and in firewalls between them`;
}

export const byName = (one: { name: string }, other: { name: string }): number =>
  one.name.localeCompare(other.name, 'en', { numeric: true });

/** A host's result in a check is its gravest outcome there. */
export function summarize(
  hosts: readonly string[],
  outcomes: readonly Outcome[],
): Pick<TestReport, 'ok' | 'hosts' | 'findings'> {
  const rows = new Map(hosts.map((name) => [name, {} as TestReport['hosts'][number]['checks']]));
  const findings = new Map<string, TestReport['findings'][number]>();
  const sorted = outcomes.toSorted(
    (one, other) =>
      testChecks.indexOf(one.check) - testChecks.indexOf(other.check) ||
      byGravity.indexOf(one.result) - byGravity.indexOf(other.result),
  );
  for (const { check, host, result, detail } of sorted) {
    const row = rows.get(host) ?? {};
    row[check] ??= result;
    if (detail === undefined || row[check] !== result) continue;
    const finding = findings.getOrInsert(detail, { result, hosts: [], checks: [], detail });
    if (!finding.hosts.includes(host)) finding.hosts.push(host);
    if (!finding.checks.includes(check)) finding.checks.push(check);
  }
  const results = new Set(outcomes.map(({ result }) => result));
  return {
    ok: results.has('passed') && !results.has('failed'),
    hosts: [...rows].map(([name, checks]) => ({ name, checks })),
    findings: [...findings.values()]
      .sort((one, other) => byGravity.indexOf(one.result) - byGravity.indexOf(other.result))
      .slice(0, maxFindings),
  };
}
