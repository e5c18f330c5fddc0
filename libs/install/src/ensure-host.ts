// Reads the set-up of a host from /etc/skein, and makes the files and the units match one. Each step can be repeated, and the next run
// continues one that has failed or was killed (P11).

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { movedGossipName } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { fileError, readJson, readOwnFile, readText } from '@skein/machine';
import { settingsPath, stateDir } from './agent-files';
import { Backlog } from './backlog';
import { rootKeysName, type ManagerSecrets } from './cluster-keys';
import {
  configFolder,
  defaultPorts,
  descriptionName,
  hostDescriptionSchema,
  type HostDescription,
} from './host-description';
import {
  hostFiles,
  layoutMarks,
  managerMarks,
  managerOnlyNames,
  secretsName,
  textOf,
  type HostSetup,
} from './host-files';
import { thisMachine, type Machine } from './machine';
import type { Files } from './manager-files';
import { settingsFile, settingsIn, type Settings } from './settings';
import { natsAddress } from './units';

/** These settings are read only at the start. A running process does not need their new values, so it is not restarted for them. */
const startSettings = [
  'SKEIN_NATS_URL',
  'SKEIN_MANAGERS',
  'SKEIN_VOTERS',
  'SKEIN_JOIN',
  'SKEIN_JOIN_TOKEN',
  'SKEIN_JOIN_TOKENS',
];

/** Undefined if neither `skein init` nor `skein join` has set this machine up. */
export function readDescription(root = '/'): HostDescription | undefined {
  const path = join(root, configFolder, descriptionName);
  if (!existsSync(path)) return undefined;
  const { data, error } = hostDescriptionSchema.safeParse(readJson(path));
  if (data !== undefined) return data.role === 'worker' ? withAgentAddress(data, root) : data;
  throw fileError(path, undefined, `has an invalid field '${error.issues[0]?.path.join('.')}'`);
}

export function readAgentSettings(root = '/'): Settings {
  const path = join(root, settingsPath);
  return existsSync(path) ? settingsIn(readText(path)) : {};
}

/** An operator may move a worker by changing the agent's setting. A manager's address is also in its certificate and in the cluster's list. */
function withAgentAddress(host: HostDescription, root: string): HostDescription {
  const address = readAgentSettings(root)['SKEIN_VTEP'];
  return address !== undefined && isIP(address) !== 0 ? { ...host, address } : host;
}

/**
 * The port at which the agent gossips. It leaves the usual one by itself if Docker Swarm needs it.
 */
export function gossipPortOf(configured: number, root = '/'): number {
  const path = join(root, stateDir, movedGossipName);
  const hasMoved = configured === defaultPorts.gossip && existsSync(path);
  return (hasMoved && Number(readOwnFile(path))) || configured;
}

export function readSetup(root = '/'): HostSetup | undefined {
  const host = readDescription(root);
  if (host === undefined) return undefined;
  const path = (name: string): string => join(root, configFolder, name);
  const read = (name: string): string => readText(path(name));
  const gossipKeys = settingsIn(read('agent.env'))['SKEIN_GOSSIP_KEYS']?.split(',') ?? [];
  const access = { ca: read('ca.pem'), joinCredentials: read('join.creds'), gossipKeys };
  if (host.role === 'worker') return { host, access };
  const secrets = readJson(path(secretsName)) as ManagerSecrets;
  const certificate = { certificate: read('nats.pem'), key: read('nats.key') };
  return { host, access, manager: { secrets, certificate } };
}

export type ManagerSetup = HostSetup & { readonly manager: NonNullable<HostSetup['manager']> };

/** Throws if this machine is not a manager. */
export function readManagerSetup(root = '/'): ManagerSetup {
  const setup = readSetup(root);
  if (setup?.manager !== undefined) return { ...setup, manager: setup.manager };
  throw new SkeinError('invalid_request', 'This machine is not a manager');
}

/** Gives the work the set-up as it is once the lock is held, so that the work does not undo a change of the upkeep. */
export const changeManager = <Result>(
  work: (setup: ManagerSetup) => Promise<Result>,
  machine = thisMachine,
): Promise<Result> => machine.locked(() => work(readManagerSetup(machine.root)));

/** Replaces the secrets of this manager, and returns the new ones. */
export const changeSecrets = (
  change: (setup: ManagerSetup) => ManagerSecrets | Promise<ManagerSecrets>,
  machine = thisMachine,
): Promise<ManagerSecrets> =>
  changeManager(async (setup) => {
    const secrets = await change(setup);
    await refreshHost({ ...setup, manager: { ...setup.manager, secrets } }, machine);
    return secrets;
  }, machine);

/** Makes this machine match the set-up. Touches only the units that have not loaded their files, or that should or should not run. */
export const ensureHost = (setup: HostSetup, machine = thisMachine): Promise<void> =>
  applyHost(setup, true, machine);

/**
 * Like `ensureHost`, but starts units only if an interrupted run has left that to do: an operator may have stopped a service on purpose.
 */
export const refreshHost = (
  setup: HostSetup,
  machine = thisMachine,
  beforeAgent?: () => Promise<void>,
): Promise<void> => applyHost(setup, false, machine, beforeAgent);

async function applyHost(
  setup: HostSetup,
  mustStart: boolean,
  machine: Machine,
  beforeAgent?: () => Promise<void>,
): Promise<void> {
  const backlog = new Backlog(setup.host, machine);
  writeHost(setup, machine, (changed) =>
    // The units of another layout replace those that are stopped.
    backlog.add(changed, mustStart || layoutMarks.some((name) => changed.includes(name))),
  );
  await backlog.workOff(beforeAgent);
}

/**
 * Writes the files that differ, and deletes those that the host must not have. `before` first gets the names of those that a running
 * process must read again.
 */
export function writeHost(
  setup: HostSetup,
  machine = thisMachine,
  before?: (changed: string[]) => void,
): void {
  const files = hostFiles(setup);
  const changes = Object.entries(files).flatMap(([name, content]) => {
    const full = join(machine.root, configFolder, name);
    const read = typeof content === 'string' ? readOwnFile : readText;
    const found = existsSync(full) ? read(full) : undefined;
    const text = textOf(content, found);
    if (text === found) return [];
    const mustLoad = typeof content === 'string' || matters(found ?? '', text);
    const hasMoved = name === 'nats.conf' && listenIn(found ?? text) !== listenIn(text);
    return { name, text, toLoad: hasMoved ? [name, natsAddress] : mustLoad ? [name] : [] };
  });
  const formerMarks = layoutMarks.filter(
    (name) =>
      setup.host.role === 'manager' &&
      !(name in files) &&
      existsSync(join(machine.root, configFolder, name)),
  );
  before?.([...changes.flatMap(({ toLoad }) => toLoad), ...formerMarks]);
  for (const name of formerMarks.toReversed()) machine.remove(join(configFolder, name));
  for (const { name, text } of changes)
    machine.put({ path: join(configFolder, name), text, mode: name === 'ca.pem' ? 0o644 : 0o600 });
  // Services read ca.pem, and do not run as root.
  if (setup.host.role === 'manager') machine.chmod(configFolder, 0o755);
  removeFiles(formerManagerFiles(setup, machine.root), machine);
}

/**
 * The files that a worker still has from its time as a manager, or from an unfinished promotion. On other workers, they belong to the
 * operator.
 */
function formerManagerFiles({ host, access }: HostSetup, root: string): Files {
  const path = (name: string): string => join(root, configFolder, name);
  if (host.role === 'manager' || !managerMarks.map(path).some(existsSync)) return {};
  const whole = Object.fromEntries(managerOnlyNames.map((name) => [name, '']));
  if (!existsSync(path(secretsName))) return whole;
  const secrets = readJson(path(secretsName)) as ManagerSecrets;
  const manager = { secrets, certificate: { certificate: '', key: '' } };
  const former = hostFiles({ host, access, manager });
  const kept = hostFiles({ host, access });
  const settings = Object.entries(former).filter(([name]) => !(name in kept || name in whole));
  return { ...Object.fromEntries(settings), ...whole };
}

/** Deletes the files of the host. Settings that an operator has added stay. */
export function removeHost(setup: HostSetup, machine: Machine): void {
  const former = formerManagerFiles(setup, machine.root);
  removeFiles({ [rootKeysName]: '', ...former, ...hostFiles(setup) }, machine);
}

function removeFiles(all: Files, machine: Machine): void {
  for (const [name, content] of Object.entries(all)) {
    const path = join(configFolder, name);
    const full = join(machine.root, path);
    // An interrupted write may have left a temporary file, which may contain a secret.
    if (existsSync(`${full}.new`)) machine.remove(`${path}.new`);
    if (!existsSync(full)) continue;
    const unset = Object.fromEntries(Object.keys(content).map((key) => [key, undefined]));
    const text = typeof content === 'string' ? '' : settingsFile(unset, readText(full));
    if (text === '') machine.remove(path);
    else machine.put({ path, text, mode: 0o600 });
  }
}

const listenIn = (natsConf: string): string | undefined => /^listen: .*/m.exec(natsConf)?.[0];

function matters(before: string, after: string): boolean {
  const [old, fresh] = [settingsIn(before), settingsIn(after)];
  return Object.keys({ ...old, ...fresh }).some(
    (name) => old[name] !== fresh[name] && !startSettings.includes(name),
  );
}
