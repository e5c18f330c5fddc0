// skein agent install and uninstall: makes this machine a host, or reverses that. Does not use the gateway. With `--root` it writes to
// another root folder and starts nothing.

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  rmdirSync,
  rmSync,
} from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { idSchema, joinTokenPattern } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  homeFolder,
  isWorkerContainer,
  readCertificates,
  readOwnFile,
  readSettings,
} from '@skein/machine';
import { readCredentialsText } from '@skein/messaging';
import { plainValue } from '@skein/basics';
import { parseAddress } from '@skein/ip';
import type { Output } from '@skein/cli-output';
import { agentUnit, loggedError } from '../client/local-agent';
import { invalidField } from '../framework/invalid-field';
import {
  agentCache,
  authorityPath,
  commonSettingsPath,
  credsPath,
  dropInPaths,
  joinTokenPath,
  manifestPath,
  packagedUnitPath,
  planInstall,
  planPackaged,
  planUninstall,
  proxyUnitPath,
  putFile,
  settingsPath,
  settingsText,
  stateDir,
  unitFolder,
  unitPath,
  unitText,
  wantedPath,
  type Found,
  type InstalledFile,
  type Manifest,
} from '@skein/install';
import { agentPid, demandPorts, notUp, waitUntilUp } from '../machine/agent-start';

const stopCommand = `systemctl stop ${agentUnit}`;
const startCommand = `systemctl start ${agentUnit}`;

interface Common {
  readonly dryRun?: boolean;
  readonly root: string;
}

export interface InstallOptions extends Common {
  readonly hostId: string;
  readonly vtep: string;
  readonly nats: string;
  readonly creds: string;
  readonly ca?: string | undefined;
  readonly settings?: string | undefined;
  readonly token?: string | undefined;
  readonly gossipPort?: number | undefined;
  readonly docker: boolean;
  readonly label?: Readonly<Record<string, string>>;
  readonly replace?: boolean;
  readonly start: boolean;
}

export interface UninstallOptions extends Common {
  /** Also delete the host's identity and the state of its Docker plugin. */
  readonly purge?: boolean;
}

export async function install(out: Output, options: InstallOptions): Promise<void> {
  const { dryRun = false, root, replace, start } = options;
  const files = filesOf(options);
  const found = foundIn(root);
  const before = readManifest(found);
  const packaged = found(packagedUnitPath) === null ? null : planPackaged(before, found);
  const planned = planInstall(files, found, packaged?.manifest ?? before);
  const steps = [...(packaged?.steps ?? []), ...planned.steps];
  const clashes = [...(packaged?.clashes ?? []), ...planned.clashes];
  if (clashes.length > 0 && !replace) {
    const message = `These files exist with other content and were not written by an installation; overwrite them with --replace: ${clashes.join(', ')}`;
    throw new SkeinError('file_differs', message, { facts: { paths: clashes.join(',') } });
  }
  const isLive = root === '/';
  if (isLive && !dryRun) demandRoot();
  const starts = isLive && start;
  // Only root can see which process uses a port.
  if (starts && process.getuid?.() === 0) {
    const own = files.find(({ path }) => path === settingsPath)?.text;
    demandPorts(`${found(commonSettingsPath)?.text ?? ''}\n${own}`, agentPid());
  }
  if (!dryRun) {
    mkdirSync(join(root, stateDir), { recursive: true, mode: 0o700 });
    for (const { path, action } of steps) {
      const file = files.find((each) => each.path === path);
      if (action === 'remove') rmSync(join(root, path));
      if (action !== 'keep' && file !== undefined) putFile(root, file);
    }
    const text = `${JSON.stringify(planned.manifest, null, 2)}\n`;
    putFile(root, { path: manifestPath, mode: 0o600, text });
  }
  // Not `restart`: errors that an earlier agent logs meanwhile would count as those of the new one.
  const first = isLive ? ['systemctl daemon-reload', ...(start ? [stopCommand] : [])] : [];
  const commands = starts ? [...first, startCommand] : first;
  if (!dryRun) for (const command of first) run(command);
  if (!dryRun && starts) await out.progress('waiting for the host', startAgent());
  const done = `agent installed for host ${options.hostId}${starts ? ', which is up' : ''}`;
  out.show({ dryRun, root, steps, commands }, () => [
    ...steps.map(({ path, action }) => `${action.padEnd(8)}${path}`),
    ...commands.map((command) => `run     ${command}`),
    dryRun ? 'dry run: nothing was changed' : done,
  ]);
}

async function startAgent(): Promise<void> {
  const sinceMs = Date.now();
  try {
    run(startCommand);
  } catch (thrown) {
    throw notUp(loggedError(sinceMs)?.text ?? SkeinError.from(thrown).message);
  }
  await waitUntilUp(stateDir, () => loggedError(sinceMs));
}

export function uninstall(out: Output, { dryRun = false, root, purge }: UninstallOptions): void {
  const found = foundIn(root);
  if (found(manifestPath) === null) {
    const message = `No agent is installed on this machine: ${manifestPath} not found`;
    throw new SkeinError('agent_not_installed', message);
  }
  const { remove, left } = planUninstall(readManifest(found), found);
  const isLive = root === '/';
  if (isLive && !dryRun) demandRoot();
  const commands = isLive ? [stopCommand] : [];
  const after = isLive ? ['systemctl daemon-reload'] : [];
  let inUse = namespacesIn(root);
  if (!dryRun) {
    for (const command of commands) run(command);
    if (isLive) inUse = cleanUp();
    for (const path of [...remove, manifestPath]) rmSync(join(root, path));
    rmSync(join(root, agentCache), { recursive: true, force: true });
    if (purge) rmSync(join(root, stateDir), { recursive: true, force: true });
    for (const command of after) run(command);
    // The Debian package's folder stays for the next configuration.
    const folders = found(packagedUnitPath) === null ? [stateDir, '/etc/skein'] : [stateDir];
    for (const folder of [...folders, ...dropInPaths.map(dirname)]) {
      const full = join(root, folder);
      if (existsSync(full) && readdirSync(full).length === 0) rmdirSync(full);
    }
  }
  const removed = [...remove, manifestPath, ...(purge ? [stateDir] : [])];
  const stays = [...left, ...(purge ? [] : leftBehind(root, remove)), ...inUse];
  out.show({ dryRun, root, removed, left: stays, commands: [...commands, ...after] }, () => [
    ...commands.map((command) => `run     ${command}`),
    ...removed.map((path) => `remove  ${path}`),
    ...after.map((command) => `run     ${command}`),
    ...stays.map(({ path, reason }) => `left    ${path}: ${reason}`),
    dryRun
      ? 'dry run: nothing was changed'
      : 'agent uninstalled; remove the host from the cluster with `skein host remove`',
  ]);
}

function filesOf(options: InstallOptions): InstalledFile[] {
  const { creds, ca, settings, gossipPort, docker, label: labels = {} } = options;
  const hostId = plainValue(options.hostId);
  const vtep = plainValue(options.vtep);
  const nats = plainValue(options.nats);
  const token = options.token === undefined ? undefined : plainValue(options.token);
  if (!idSchema.safeParse(hostId).success)
    throw invalidField('host-id', 'expected A–Z a–z 0–9 _ -');
  if (!parseAddress(vtep).ok) throw invalidField('vtep', 'expected an IPv4 or IPv6 address');
  if (!/^(nats|tls):\/\/\S+$/.test(nats)) throw invalidField('nats', 'expected nats://NAME:4222');
  if (token?.includes('skein1-') === true)
    throw invalidField('token', 'with a token of this cluster, run `skein join TOKEN` instead');
  if (token !== undefined && !joinTokenPattern.test(token)) {
    throw invalidField('token', 'expected a join token from `skein host token create`');
  }
  if (gossipPort !== undefined && (gossipPort < 1 || gossipPort > 65_535)) {
    throw invalidField('gossip-port', 'expected a port from 1 to 65535');
  }
  const choices = {
    hostId,
    vtep,
    gossipPort,
    labels,
    natsUrls: nats,
    hasAuthority: ca !== undefined,
    hasDocker: docker,
    settings: settings === undefined ? '' : readSettings(settings, 'settings'),
  };
  return [
    { path: credsPath, mode: 0o600, text: readCredentialsText(creds, 'creds') },
    ...(ca === undefined
      ? []
      : [{ path: authorityPath, mode: 0o644, text: readCertificates(ca, 'ca') }]),
    { path: settingsPath, mode: 0o600, text: settingsText(choices) },
    ...(token === undefined ? [] : [{ path: joinTokenPath, mode: 0o600, text: `${token}\n` }]),
    ...(existsSync(join(options.root, packagedUnitPath)) ? [] : unitFiles(homeFolder())),
  ];
}

function unitFiles(home: string): InstalledFile[] {
  const fileAt = (path: string): InstalledFile => {
    const template = readOwnFile(join(home, 'deploy/systemd', relative(unitFolder, path)));
    const text = unitText(template, { home: resolve(home), node: process.execPath });
    return { path, mode: 0o644, text };
  };
  return [
    fileAt(unitPath),
    { path: wantedPath, mode: 0o777, link: unitPath, text: '' },
    ...dropInPaths.map(fileAt),
    fileAt(proxyUnitPath),
  ];
}

function foundIn(root: string): Found {
  return (path) => {
    const full = join(root, path);
    const stat = lstatSync(full, { throwIfNoEntry: false });
    if (stat === undefined) return null;
    if (stat.isSymbolicLink()) return { link: readlinkSync(full), text: '' };
    return { text: readOwnFile(full) };
  };
}

function readManifest(found: Found): Manifest {
  const text = found(manifestPath)?.text;
  return text === undefined ? {} : (JSON.parse(text) as Manifest);
}

function demandRoot(): void {
  if (process.getuid?.() === 0) return;
  throw new SkeinError('forbidden', 'This command must be run as root');
}

function run(command: string): void {
  const [program = '', ...args] = command.split(' ');
  try {
    execFileSync(program, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  } catch (thrown) {
    throw new SkeinError('unavailable', `${command}: ${SkeinError.from(thrown).message}`);
  }
}

const namesIn = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);

/** Files that the agent created while it ran. */
function leftBehind(root: string, removed: readonly string[]) {
  return namesIn(join(root, stateDir))
    .map((name) => `${stateDir}/${name}`)
    .filter((path) => !removed.includes(path))
    .map((path) => ({
      path,
      reason: "the host's identity and Docker plugin state; delete them with --purge",
    }));
}

/** Removes what the agent has created on this machine. Returns what running containers still need. */
export function cleanUp(): { path: string; reason: string }[] {
  const script = join(homeFolder(), 'deploy/skein-cleanup');
  const printed = isWorkerContainer()
    ? execFileSync('systemctl', ['start', 'skein-cleanup'], { encoding: 'utf8' })
    : execFileSync('sh', [script, 'start'], { encoding: 'utf8' });
  return [...printed.matchAll(/^(.+?): (.+)$/gm)].map(([, path = '', reason = '']) => ({
    path,
    reason,
  }));
}

/** Containers continue to use these namespaces. */
function namespacesIn(root: string) {
  return namesIn(join(root, '/run/netns'))
    .filter((name) => /^skein-\d+$/.test(name))
    .map((name) => ({
      path: `/run/netns/${name}`,
      reason: 'it is removed when its containers have ended',
    }));
}
