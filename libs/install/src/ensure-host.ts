// Reads the set-up of a host from /etc/skein, and makes the files and the units match one.

import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileError, readJson, readOwnFile, readText } from '@skein/machine';
import { rootKeysName, type ManagerSecrets } from './cluster-keys';
import {
  configFolder,
  descriptionName,
  hostDescriptionSchema,
  type HostDescription,
} from './host-description';
import { hostFiles, managerOnlyNames, secretsName, textOf, type HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import type { Files } from './manager-files';
import { settingsFile, settingsIn } from './settings';
import { planUnits } from './units';

/** Only a start reads them, and a process that runs does not need their new values. */
const startSettings = [
  'SKEIN_NATS_URL',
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
  if (data !== undefined) return data;
  throw fileError(path, undefined, `has an invalid field '${error.issues[0]?.path.join('.')}'`);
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

/** Writes the files that differ, and deletes those that the host must not have. Returns the names of those that a running process must read again. */
export function writeHost(setup: HostSetup, machine = thisMachine): string[] {
  const { root } = machine;
  const files = hostFiles(setup);
  const changed: string[] = [];
  const former = setup.host.role === 'worker' ? readSetup(root) : undefined;
  for (const [name, content] of Object.entries(files)) {
    const path = join(configFolder, name);
    const full = join(root, path);
    const read = typeof content === 'string' ? readOwnFile : readText;
    const before = existsSync(full) ? read(full) : undefined;
    const text = textOf(content, before);
    if (text === before) continue;
    machine.put({ path, text, mode: name === 'ca.pem' ? 0o644 : 0o600 });
    if (typeof content === 'string' || matters(before ?? '', text)) changed.push(name);
  }
  // Services read ca.pem, and do not run as root.
  if (setup.host.role === 'manager') chmodSync(join(root, configFolder), 0o755);
  for (const name of managerOnlyNames) {
    if (!Object.hasOwn(files, name)) machine.remove(join(configFolder, name));
  }
  const unused = Object.entries(former ? hostFiles(former) : {}).filter(
    ([name]) => !(name in files),
  );
  removeFiles(Object.fromEntries(unused), machine);
  return changed;
}

/** Deletes the files of the host. Settings that an operator has added stay. */
export function removeHost(setup: HostSetup, machine: Machine): void {
  const ofKeys = [rootKeysName, ...managerOnlyNames].map((name) => [name, ''] as const);
  removeFiles({ ...Object.fromEntries(ofKeys), ...hostFiles(setup) }, machine);
}

function removeFiles(all: Files, machine: Machine): void {
  for (const [name, content] of Object.entries(all)) {
    const path = join(configFolder, name);
    const full = join(machine.root, path);
    if (!existsSync(full)) continue;
    const unset = Object.fromEntries(Object.keys(content).map((key) => [key, undefined]));
    const text = typeof content === 'string' ? '' : settingsFile(unset, readText(full));
    if (text === '') machine.remove(path);
    else machine.put({ path, text, mode: 0o600 });
  }
}

function matters(before: string, after: string): boolean {
  const [old, fresh] = [settingsIn(before), settingsIn(after)];
  return Object.keys({ ...old, ...fresh }).some(
    (name) => old[name] !== fresh[name] && !startSettings.includes(name),
  );
}

/** Makes this machine match. Touches only the units whose files have changed, or that should or should not run. */
export async function ensureHost(setup: HostSetup, machine = thisMachine): Promise<void> {
  for (const command of planUnits(setup.host, writeHost(setup, machine)))
    await machine.systemctl(...command);
}
