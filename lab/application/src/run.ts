// Installs the application, runs the steps one after the other, and counts the failed requests of each.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import { firstPing, fullDisk, restartAgents, restartAll, stopAgent, upgrade } from './agent-steps';
import { Client, rates, type Requests } from './client';
import { execute, succeeded } from './execute';
import { powerCut, uninstall } from './host-steps';
import { hostIds, Hosts } from './hosts';
import { install, reachDockerPort } from './install';
import { adopt, promote, removeWorker, replaceFirst } from './member-steps';
import { policy } from './policy-step';
import { restore } from './restore-step';
import {
  clientAddress,
  controlPlane,
  cutOff,
  downAndUp,
  killReplica,
  move,
  redeploy,
} from './service-steps';
import { newAddress, punchHole, relay, slowLinks } from './site-steps';
import { Operator, type Step, type Variant } from './step';
import { besideSwarm } from './swarm';
import { system, type Distribution } from './systems';

/** The last one leaves no cluster. */
const steps = [
  promote,
  adopt,
  clientAddress,
  replaceFirst,
  removeWorker,
  besideSwarm,
  policy,
  redeploy,
  downAndUp,
  move,
  killReplica,
  cutOff,
  controlPlane,
  restartAgents,
  restartAll,
  upgrade,
  stopAgent,
  firstPing,
  restore,
  fullDisk,
  powerCut,
  uninstall,
];
/** The last one makes managers of the hosts behind NAT. */
const siteSteps = [
  punchHole,
  clientAddress,
  newAddress,
  relay,
  restartAgents,
  stopAgent,
  slowLinks,
];
export const stepNamesOf = ({ sites }: Pick<Variant, 'sites'>): string[] =>
  (sites ? siteSteps : steps).map(({ name }) => name);

export interface ApplicationOptions {
  readonly home: string;
  readonly variant: Variant;
  readonly distribution: Distribution;
  /** Names of steps. Default: all. */
  readonly only?: readonly string[] | undefined;
  /** Default: a package of this clone. */
  readonly debianPackage?: string | undefined;
  readonly signal: AbortSignal;
  readonly step: (text: string) => void;
  readonly detail: (text: string) => void;
}

export interface StepReport extends Requests {
  readonly name: string;
  readonly title: string;
  readonly passed: boolean;
  readonly seconds: number;
  readonly seen: readonly string[];
  readonly problems: readonly string[];
}

export interface ApplicationReport {
  readonly passed: boolean;
  readonly steps: readonly StepReport[];
}

const logLines = 10;

const secondsSince = (startedAt: number): number =>
  Math.round((performance.now() - startedAt) / 1_000);

export async function runApplication(options: ApplicationOptions): Promise<ApplicationReport> {
  const { home, variant, distribution, only, signal, step: say, detail } = options;
  const folder = join(home, '.skein', 'application');
  await demandMachine(variant, signal);
  mkdirSync(folder, { recursive: true });
  const onSlow = (): void =>
    say('make a Debian system with debootstrap; this takes some minutes, once');
  const hostSystem = await system('host', distribution, { folder, signal, onSlow });
  const image = await system('image', 'debian-12', { folder, signal, onSlow });
  const work = mkdtempSync(join(folder, 'package-'));
  const hosts = new Hosts({ home, folder, system: hostSystem, hasSites: variant.sites, signal });
  try {
    const build = [process.execPath, join(home, 'tools/debian-package.mjs'), '--quick', work];
    const debianPackage = options.debianPackage ?? succeeded(await execute(build, { signal }));
    await hosts.start();
    const sources = { debianPackage, image, example: join(home, 'examples/shop') };
    const operator = new Operator(hosts, new Client(hosts, home), variant, sources);
    const startedAt = performance.now();
    const { seen, problems } = await install(operator, say).catch(async (thrown: unknown) => {
      for (const line of await logsOf(hosts)) detail(line);
      throw thrown;
    });
    const reports: StepReport[] = [
      {
        ...{ name: 'install', title: 'install', passed: problems.length === 0, seen, problems },
        ...{ seconds: secondsSince(startedAt), sent: 0, failed: {}, outageMs: 0, slowestMs: 0 },
      },
    ];
    for (const line of problems) detail(line);
    const isWanted = ({ name, isFor, isNeeded }: Step): boolean =>
      (isFor?.(variant) ?? true) && (isNeeded ?? only?.includes(name) ?? true);
    for (const step of (variant.sites ? siteSteps : steps).filter(isWanted)) {
      say(step.title);
      const report = await runStep(step, operator);
      signal.throwIfAborted();
      for (const line of report.passed ? [] : [...report.problems, ...(await logsOf(hosts))])
        detail(line);
      reports.push(report);
      // The other steps need three managers.
      if ([promote, adopt, replaceFirst].includes(step) && report.seen.length === 0) break;
    }
    return { passed: reports.every(({ passed }) => passed), steps: reports };
  } finally {
    await hosts.stop();
    rmSync(work, { recursive: true, force: true });
  }
}

async function runStep(step: Step, operator: Operator): Promise<StepReport> {
  const { name, title, rate = rates.usual, prepare, run, tidy } = step;
  const { client } = operator;
  const problems: string[] = [];
  const note = (thrown: unknown): void =>
    void problems.push(thrown instanceof Error ? thrown.message : String(thrown));
  let seen: readonly string[] = [];
  let [from, startedAt] = [client.sent, performance.now()];
  try {
    await prepare?.(operator);
    client.setRate(rate);
    [from, startedAt] = [client.sent, performance.now()];
    seen = await run(operator);
    if (step !== uninstall) await client.untilServed();
    client.setRate(rates.usual);
    if (step !== uninstall) {
      await operator.untilHealthy();
      // The new host has no containers yet.
      if (step !== replaceFirst) await reachDockerPort(operator);
    }
  } catch (thrown) {
    // The run was canceled, which may have ended the client too.
    if (thrown instanceof SkeinError) throw thrown;
    note(thrown);
  }
  client.setRate(rates.usual);
  const seconds = secondsSince(startedAt);
  const requests = await client.since(from);
  problems.push(...problemsOf(requests, step));
  await tidy?.(operator).catch(note);
  return { name, title, passed: problems.length === 0, seconds, ...requests, seen, problems };
}

function problemsOf({ failed, outageMs, slowestMs }: Requests, { interrupts }: Step): string[] {
  if (interrupts === true) return [];
  if (interrupts === undefined)
    return Object.entries(failed).map(([reason, count]) => `${count} requests failed: ${reason}`);
  const problems: string[] = [];
  if (outageMs > interrupts.outageMs)
    problems.push(`the outage took ${outageMs} ms instead of ${interrupts.outageMs} ms`);
  if (slowestMs > interrupts.slowestMs) problems.push(`a request hung for ${slowestMs} ms`);
  return problems;
}

async function logsOf(hosts: Hosts): Promise<string[]> {
  const warnings = `grep -E '"level":"(warn|error|fatal)"|level=error|Failed' | grep -vE 'registry.heartbeat|kernel parameter|default vlan|/archive|GOMAXPROCS'`;
  const script = `journalctl --no-pager -q -u 'skein*' -u docker --since -3min | ${warnings} | tail -n ${logLines} | cut -c -400`;
  const ofNginx = 'docker logs --since 3m shop_nginx_1 2>&1 | grep -F [error] | tail -n 3';
  const logs = await Promise.all([
    ...hostIds.map((host) => hosts.try(host, script)),
    hosts.try('h1', ofNginx),
  ]);
  return logs.flatMap(({ stdout }) => stdout.split('\n')).filter((line) => line !== '');
}

async function demandMachine({ sites }: Variant, signal: AbortSignal): Promise<void> {
  const has = async (...command: string[]): Promise<boolean> =>
    (await execute(command, { signal })).code === 0;
  const lacking = [
    ...(process.getuid?.() === 0 ? [] : ['root']),
    ...((await has('debootstrap', '--version')) ? [] : ['debootstrap (apt install debootstrap)']),
    ...((await has('findmnt', '-t', 'cgroup2')) ? [] : ['a mounted cgroup2 file system']),
  ];
  for (const program of sites ? ['wireguard-go', 'tcpdump'] : []) {
    if (!(await has('sh', '-c', `command -v ${program}`))) lacking.push(program);
  }
  if (lacking.length > 0)
    throw new SkeinError('unavailable', `verify application needs ${lacking.join(' and ')}`);
}
