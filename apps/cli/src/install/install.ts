// skein install: looks at machines over SSH, shows a plan, and then creates, extends, upgrades
// or restores their cluster.

import { accessSync, constants, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { succeeds } from '@skein/basics';
import type { Output } from '@skein/cli-output';
import { askRecoveryKey, recoveryKeyLines } from '../backup/recovery-key';
import { reportText } from '../cluster/traffic-check';
import { invalidField } from '../framework/invalid-field';
import { demandConsent } from '../framework/session';
import { checkFailed } from '../machine/machine-checks';
import { hasProgram } from '../machine/programs';
import { Steps } from '../output/steps';
import { givenBackup, newestBackup } from './backups';
import { hostsOf, Installation } from './installation';
import { ensureContext } from './own-context';
import { describePackage, packageSource, versionOfPackages } from './packages';
import { planFor, planLines } from './plan';
import { demandDifferentNames } from './refusals';
import { startingPoint } from './starting-point';
import { destinationOf, Ssh } from '../ssh/ssh';
import { pathsFrom, type Path } from './probes';
import { survey, type Machine } from './survey';

export interface InstallOptions {
  readonly package?: readonly string[];
  readonly managers?: string;
  readonly restore?: boolean;
  readonly backup?: string;
  readonly recoveryKeyFile?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

type Connections = ReadonlyMap<Machine, Ssh>;

export async function install(out: Output, typed: readonly string[], options: InstallOptions) {
  const destinations = new Set(typed.flatMap((text) => text.match(/[^\s,]+/g) ?? text));
  for (const file of options.package ?? []) demandReadable('package', file);
  if (options.backup !== undefined) demandReadable('backup', options.backup);
  if (!(await hasProgram('ssh')))
    throw checkFailed('ssh is not on PATH', "Install OpenSSH's client.");
  const steps = new Steps(out);
  const folder = mkdtempSync(join(tmpdir(), 'skein-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  process.once('SIGINT', () => {
    steps.warn('Interrupted. Run the same command again to go on.');
    process.exit(130);
  });
  const all = [...destinations].map(
    (text, at) => new Ssh(destinationOf(text), join(folder, `${at}`)),
  );
  try {
    const connections = new Map<Machine, Ssh>();
    // One after the other, since ssh may ask questions.
    for (const ssh of all) {
      const machine = await survey(ssh);
      connections.set(machine, ssh);
      steps.done(`${ssh.destination} is ${machine.name}: ${summaryOf(machine)}`);
    }
    await installOn(connections, steps, options);
  } finally {
    for (const ssh of all) ssh.close();
  }
}

function demandReadable(option: string, file: string): void {
  if (!succeeds(() => accessSync(file, constants.R_OK)) || !statSync(file).isFile())
    throw invalidField(option, `cannot read the file '${file}'`);
}

function summaryOf({ architecture, version, host }: Machine): string {
  const skein = version === undefined ? 'without Skein' : `Skein ${version}`;
  return [architecture, skein, ...(host ? [`a ${host.role}`] : [])].join(', ');
}

async function makePlan(connections: Connections, version: string, options: InstallOptions) {
  const machines = [...connections.keys()];
  demandDifferentNames(machines);
  const start = startingPoint(machines, options.restore === true || options.backup !== undefined);
  const hosts = start.kind === 'running' ? await hostsOf(connections.get(start.manager)!) : [];
  const backup =
    start.kind === 'lost' ? await findBackup(connections, start.clusterId, options) : undefined;
  const paths: Path[] = [];
  // One after the other, since sshd refuses many connections at a time.
  for (const [machine, ssh] of connections)
    paths.push(...(await pathsFrom(ssh, machine, machines)));
  const managers = options.managers === undefined ? undefined : Number(options.managers);
  return { hosts, plan: planFor({ machines, start, paths, version, hosts, managers, backup }) };
}

const findBackup = (connections: Connections, clusterId: string, { backup }: InstallOptions) =>
  backup === undefined ? newestBackup(connections, clusterId) : givenBackup(backup, clusterId);

async function installOn(connections: Connections, steps: Steps, options: InstallOptions) {
  const { out } = steps;
  const machines = [...connections.keys()];
  const sshOf = (machine: Machine): Ssh => connections.get(machine)!;
  const withApt = machines.find(({ packageKind }) => packageKind === 'deb');
  const given = await Promise.all(
    (options.package ?? []).map((file) => describePackage(file, withApt && sshOf(withApt))),
  );
  const version = versionOfPackages(given);
  const planned = makePlan(connections, version, options);
  const { plan, hosts } = await out.progress('finding out which hosts reach each other', planned);
  const packageFor = await packageSource(given, [...plan.installs, ...plan.upgrades]);
  for (const { name } of machines.filter(({ hasRuntime }) => !hasRuntime))
    steps.warn(`${name} has neither Docker nor Podman, and Skein installs none`);
  for (const { id } of hosts.filter((host) => host.version !== version)) {
    if (!machines.some(({ name }) => name === id))
      steps.warn(`${id} is not named, and keeps its release`);
  }
  if (plan.restore === undefined && (options.restore ?? options.backup) !== undefined)
    steps.warn(`${plan.lead.name} is a manager, so nothing is restored`);
  const lines = planLines(plan, version);
  const planText = ['', 'The plan:', ...lines.map((line, at) => `  ${at + 1}. ${line}`), ''];
  if (options.dryRun === true)
    return out.show({ plan: lines, warnings: steps.warnings }, () => planText);
  out.note(planText.join('\n'));
  if (!(await demandConsent('Carry out this plan?', options.yes))) return;

  const typedKey = plan.restore && (await askRecoveryKey(options.recoveryKeyFile));
  const installation = new Installation(plan, { steps, version, sshOf, packageFor, typedKey });
  await installation.carryOut();
  const logins = Object.fromEntries(machines.map(({ name, destination }) => [name, destination]));
  const context = await ensureContext(sshOf(plan.lead), logins, steps);
  const test = await installation.test();
  await installation.copyBackup();
  const recoveryKey = await installation.unshownRecoveryKey();
  out.show({ version, context, test, recoveryKey, warnings: steps.warnings }, () => [
    '',
    reportText(test, out),
    ...(recoveryKey ? ['', ...recoveryKeyLines(recoveryKey)] : []),
  ]);
  await installation.finish();
  if (!test.ok) process.exitCode = 5;
}
