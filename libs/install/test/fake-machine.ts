// A machine in a temporary folder. Its systemd notes which units run and what each has loaded. Each change is a step that can fail.

import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { Mutex } from '@skein/basics';
import { putFile, settingsIn, type InstalledFile, type Machine } from '../src';

/** `fails late`: the step has its effect, and reports an error. After a kill, no step has an effect. */
export type Fault = 'fails' | 'fails late' | 'is killed';

const agent = 'skein-agent.service';
const service = (name: string, ...more: string[]) => [
  `${name}.creds`,
  'common.env',
  'store.env',
  `${name}.env`,
  'ca.pem',
  ...more,
];
const unitOf = (name: string): string => `skein@${name}.service`;
/** The units of the services that run in each combined unit. */
const members: Record<string, string[]> = {
  'skein@manager.service': ['consensus', 'ipam', 'registry', 'gateway'].map(unitOf),
  'skein@services.service': ['ipam', 'registry', 'gateway'].map(unitOf),
};
/** A unit does not start if this file exists. */
const stoppedBy: Record<string, string> = {
  'skein@consensus.service': 'combined-consensus',
  'skein@services.service': 'combined-consensus',
  'skein@ipam.service': 'combined-layout',
  'skein@registry.service': 'combined-layout',
  'skein@gateway.service': 'combined-layout',
};
const reloaded: Record<string, string[]> = {
  'skein@nats.service': ['nats.conf', 'nats.pem', 'nats.key', 'ca.pem'],
  'skein@gateway.service': ['enrolment.json', 'manager-secrets.json'],
  'skein@manager.service': ['enrolment.json', 'manager-secrets.json'],
  'skein@services.service': ['enrolment.json', 'manager-secrets.json'],
};
/** As deploy/systemd says. A unit starts only if the first file exists. */
const read: Record<string, string[]> = {
  'skein@nats.service': [...reloaded['skein@nats.service']!, 'nats-authority.conf'],
  'skein@consensus.service': service('consensus'),
  'skein@ipam.service': service('ipam'),
  'skein@registry.service': service('registry', 'hosts.nk'),
  'skein@gateway.service': service(
    'gateway',
    'gateway.pem',
    'gateway.key',
    ...reloaded['skein@gateway.service']!,
  ),
  [agent]: ['agent.env', 'join.creds', 'ca.pem'],
};
for (const [unit, mark] of [
  ['skein@manager.service', 'combined-consensus'],
  ['skein@services.service', 'combined-layout'],
] as const)
  read[unit] = [mark, ...members[unit]!.flatMap((member) => read[member]!)];
/** A running process follows the cluster instead. */
const startOnly = /^SKEIN_(NATS_URL|MANAGERS|VOTERS|JOIN|JOIN_TOKENS?)$/;
/** In memory if possible, since each write waits for the disk. */
const parent = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
const listenIn = (files: Record<string, string>) =>
  /^listen.*/m.exec(files['nats.conf'] ?? '')?.[0];
let runs = 0;

export class FakeMachine implements Machine {
  readonly root = mkdtempSync(join(parent, 'skein-host-'));
  readonly running = new Map<string, { run: number; loaded: Record<string, string> }>();
  readonly steps: string[] = [];
  /** `at` is an index into `steps`. */
  fault: { at: number; kind: Fault } | undefined;

  /** Two units would then use the same data folder. */
  hasRunServiceTwice = false;

  readonly #lock = new Mutex();

  has = (path: string): boolean => existsSync(join(this.root, path));
  put = (file: InstalledFile): void =>
    this.step(`put ${file.path}`, () => putFile(this.root, file));
  chmod = (path: string, mode: number): void =>
    this.step(`chmod ${path}`, () => chmodSync(join(this.root, path), mode));
  remove(path: string): void {
    if (this.has(path))
      this.step(`remove ${path}`, () => rmSync(join(this.root, path), { recursive: true }));
  }
  move(from: string, to: string): void {
    this.step(`move ${from}`, () => {
      mkdirSync(dirname(join(this.root, to)), { recursive: true });
      renameSync(join(this.root, from), join(this.root, to));
    });
  }
  locked = <Result>(work: () => Promise<Result>): Promise<Result> => this.#lock.pass(work);
  delete = (): void => rmSync(this.root, { recursive: true });

  step<T>(name: string, effect: () => T): T {
    const index = this.steps.push(name) - 1;
    const { at = Infinity, kind } = this.fault ?? {};
    if (index < at || (index > at && kind !== 'is killed')) return effect();
    if (kind === 'fails late') effect();
    throw new Error(`${name} ${kind}`);
  }

  async systemctl(verb: string, ...words: string[]): Promise<string> {
    return this.step(`${verb} ${words.join(' ')}`, () => {
      const units = Object.keys(read).filter(
        (unit) => words.includes(unit) || words.includes('skein.target'),
      );
      if (verb === 'show') return units.map((unit) => this.#shown(unit)).join('\n');
      for (const unit of units) {
        const found = this.running.get(unit);
        if (verb === 'stop') this.running.delete(unit);
        if (verb === (found === undefined ? 'start' : 'try-restart')) this.#start(unit);
        if (verb !== 'try-reload-or-restart' || found === undefined) continue;
        // NATS refuses a reload that changes its address.
        const fresh = this.#load(reloaded[unit]!);
        if (listenIn(fresh) === listenIn(found.loaded)) Object.assign(found.loaded, fresh);
      }
      return '';
    });
  }

  /** systemd starts them again, with the files as they are. */
  crashUnits(): void {
    for (const unit of [...this.running.keys()]) this.#start(unit);
  }

  reboot(): void {
    rmSync(join(this.root, 'run'), { recursive: true, force: true });
    this.running.clear();
    for (const unit of Object.keys(read)) this.#start(unit);
  }

  /** The running units that have loaded other files than those on the disk. */
  outdated(): string[] {
    return [...this.running]
      .filter(
        ([unit, { loaded }]) => JSON.stringify(loaded) !== JSON.stringify(this.#load(read[unit]!)),
      )
      .map(([unit]) => unit);
  }

  /** The text of all files, by path. */
  files(): Record<string, string> {
    const paths = readdirSync(this.root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    return Object.fromEntries(
      paths.map((path) => [`/${relative(this.root, path)}`, readFileSync(path, 'utf8')]),
    );
  }

  clone(): FakeMachine {
    const clone = new FakeMachine();
    cpSync(this.root, clone.root, { recursive: true });
    for (const [unit, { run, loaded }] of this.running)
      clone.running.set(unit, { run, loaded: { ...loaded } });
    return clone;
  }

  #start(unit: string): void {
    this.running.delete(unit);
    if (!this.has(`/etc/skein/${read[unit]![0]}`)) return;
    if (unit in stoppedBy && this.has(`/etc/skein/${stoppedBy[unit]}`)) return;
    const others = [...this.running.keys()].flatMap((each) => members[each] ?? each);
    this.hasRunServiceTwice ||= (members[unit] ?? [unit]).some((each) => others.includes(each));
    this.running.set(unit, { run: (runs += 1), loaded: this.#load(read[unit]!) });
    const name = unit.replace(/^skein.|\.service$/g, '');
    const path =
      unit === agent ? '/var/lib/skein-agent/host.nk' : `/var/lib/private/skein-${name}/data`;
    putFile(this.root, { path, mode: 0o600, text: '' });
  }

  #load(names: readonly string[]): Record<string, string> {
    const textOf = (name: string): string => {
      const path = join(this.root, 'etc/skein', name);
      const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
      if (!name.endsWith('.env')) return text;
      return String(Object.entries(settingsIn(text)).filter(([key]) => !startOnly.test(key)));
    };
    return Object.fromEntries(names.map((name) => [name, textOf(name)]));
  }

  #shown(unit: string): string {
    const run = this.running.get(unit)?.run;
    return `Id=${unit}\nActiveState=${run === undefined ? 'inactive' : 'active'}\nInvocationID=${run ?? ''}\n`;
  }
}
