// The systemd units of a host: which run, which files each reads, and their installation where no Debian package has brought them.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { SkeinError } from '@skein/errors';
import { readOwnFile } from '@skein/machine';
import { packagedUnitPath, unitText, type InstalledFile } from './agent-files';
import {
  combinesConsensus,
  configFolder,
  layoutOf,
  type HostDescription,
} from './host-description';
import { thisMachine, type Machine } from './machine';

interface Unit {
  readonly name: string;
  readonly runsOn: (host: HostDescription) => boolean;
  /** Files in /etc/skein that it reads only at its start. */
  readonly restartFor: readonly string[];
  readonly reloadFor?: readonly string[];
}

/** Stands for a file in a list of changes. NATS cannot reload the address at which it listens, and services would stay at the old one. */
export const natsAddress = 'the address of NATS';

const isManager = ({ role }: HostDescription): boolean => role === 'manager';
const isCombined = (host: HostDescription): boolean => layoutOf(host) === 'combined';
const service = (name: string, ...files: string[]): Unit => ({
  name: `skein@${name}.service`,
  runsOn: (host) => isManager(host) && !isCombined(host),
  restartFor: [
    `${name}.env`,
    `${name}.creds`,
    'common.env',
    'store.env',
    'ca.pem',
    natsAddress,
    ...files,
  ],
});

/** One process for several services. It loads what each of them would. */
const together = (name: string, members: readonly Unit[], runsOn: Unit['runsOn']): Unit => ({
  name: `skein@${name}.service`,
  runsOn: (host) => isManager(host) && runsOn(host),
  restartFor: members.flatMap(({ restartFor }) => restartFor),
  reloadFor: members.flatMap(({ reloadFor = [] }) => reloadFor),
});

const consensus: Unit = {
  ...service('consensus'),
  runsOn: (host) => isManager(host) && host.store === undefined && !combinesConsensus(host),
};
const services: readonly Unit[] = [
  service('ipam'),
  service('registry', 'hosts.nk'),
  {
    ...service('gateway', 'gateway.pem', 'gateway.key'),
    reloadFor: ['enrolment.json', 'manager-secrets.json'],
  },
];
const manager = together('manager', [consensus, ...services], combinesConsensus);

/** Each uses those before it. */
const units: readonly Unit[] = [
  {
    name: 'skein@nats.service',
    runsOn: isManager,
    restartFor: ['nats-authority.conf', natsAddress],
    reloadFor: ['nats.conf', 'nats.pem', 'nats.key', 'ca.pem'],
  },
  manager,
  consensus,
  together('services', services, (host) => isCombined(host) && !combinesConsensus(host)),
  ...services,
  {
    name: 'skein-agent.service',
    runsOn: () => true,
    restartFor: ['agent.env', 'join.creds', 'ca.pem'],
  },
];

export const unitsOf = (host: HostDescription): string[] =>
  units.filter(({ runsOn }) => runsOn(host)).map(({ name }) => name);

/** The unit that runs a manager's copy of the store. */
export const consensusUnitOf = (host: HostDescription): string =>
  (combinesConsensus(host) ? manager : consensus).name;

/** What a running unit needs to load these files. */
export function loadingFor(
  unit: string,
  changed: readonly string[],
): 'restart' | 'reload' | undefined {
  const { restartFor = [], reloadFor = [] } = units.find(({ name }) => name === unit) ?? {};
  if (restartFor.some((file) => changed.includes(file))) return 'restart';
  return reloadFor.some((file) => changed.includes(file)) ? 'reload' : undefined;
}

/** The units that run, start or stop now, each with the id that systemd has given this run of it. */
export async function runningUnits(machine: Machine): Promise<Map<string, string>> {
  const names = units.map(({ name }) => name);
  const properties = ['Id', 'ActiveState', 'InvocationID'];
  const shown = await machine.systemctl('show', `--property=${properties.join()}`, ...names);
  const running = new Map<string, string>();
  for (const block of shown.trim().split('\n\n')) {
    const [name, state, run = ''] = properties.map(
      (each) => new RegExp(`^${each}=(.*)$`, 'm').exec(block)?.[1],
    );
    if (name === undefined || state === undefined)
      throw new SkeinError('unavailable', `systemctl show: unexpected output '${block}'`);
    if (state !== 'inactive' && state !== 'failed') running.set(name, run);
  }
  return running;
}

/** Stops the units that must not run on this host, each before those that it uses. Returns those that ran. */
export async function stopUnwanted(host: HostDescription, machine: Machine) {
  const running = await runningUnits(machine);
  for (const { name, runsOn } of units.toReversed()) {
    if (running.has(name) && !runsOn(host)) await machine.systemctl('stop', name);
  }
  return running;
}

export const unitFolder = '/etc/systemd/system';

/** The units for the program in `home`, or none if the Debian package has brought them. */
function ownUnitFiles(root: string, home: string, natsServer = 'nats-server'): InstalledFile[] {
  if (existsSync(join(root, packagedUnitPath))) return [];
  const folder = join(home, 'deploy/systemd');
  const program = { home: resolve(home), node: process.execPath, natsServer };
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(folder, name)).isFile())
    .map((name) => ({
      path: join(unitFolder, name),
      mode: 0o644,
      text: unitText(readOwnFile(join(folder, name)), program),
    }));
}

/** Installs the units, and lets them start at each boot. `natsServer`: path of that program, if it is not on systemd's PATH. */
export async function ensureUnits(
  home: string,
  natsServer?: string,
  machine = thisMachine,
): Promise<void> {
  const files = ownUnitFiles(machine.root, home, natsServer);
  for (const file of files) machine.put(file);
  // It also makes systemd read the new files.
  await machine.systemctl('enable', ...(files.length > 0 ? [] : ['--no-reload']), 'skein.target');
}

/** Undoes `ensureUnits`, unless the units are the Debian package's. Keeps what an operator has added. */
export async function removeUnits(home: string, machine: Machine): Promise<void> {
  const paths = ownUnitFiles(machine.root, home).map(({ path }) => path);
  if (paths.length === 0) return;
  for (const path of [...paths, join(unitFolder, 'multi-user.target.wants/skein.target')])
    machine.remove(path);
  const subfolders = paths.map(dirname).filter((parent) => parent !== unitFolder);
  for (const folder of [...subfolders, configFolder]) {
    const full = join(machine.root, folder);
    if (existsSync(full) && readdirSync(full).length === 0) machine.remove(folder);
  }
  await machine.systemctl('daemon-reload');
}
