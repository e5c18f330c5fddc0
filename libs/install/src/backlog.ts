// What the units of a host have not loaded yet. It is noted before a file changes, so a run that fails or is killed leaves the rest to the
// next. A unit without an entry has loaded what Skein has written. The note is in /run, since a boot starts all units with their files.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import type { HostDescription } from './host-description';
import type { Machine } from './machine';
import { loadingFor, stopUnwanted, unitsOf } from './units';

/** This file exists only while a unit still has to be restarted, reloaded or started. */
export const backlogPath = '/run/skein-backlog.json';

interface Entry {
  readonly needs: 'restart' | 'reload';
  /** The run of the unit that has the old files. Absent until all files are written: a run that starts meanwhile may get only some. */
  readonly run?: string;
}

interface Content {
  readonly units: Record<string, Entry>;
  mustStart: boolean;
}

const verbs = { restart: 'try-restart', reload: 'try-reload-or-restart' };
const nothing = JSON.stringify({ units: {}, mustStart: false } satisfies Content);

export class Backlog {
  readonly #content: Content;
  #saved: string;

  constructor(
    private readonly host: HostDescription,
    private readonly machine: Machine,
  ) {
    const full = join(machine.root, backlogPath);
    this.#saved = existsSync(full) ? readOwnFile(full) : nothing;
    this.#content = JSON.parse(this.#saved) as Content;
  }

  /** To be called before these files are written. With `mustStart`, units that are not running are started too. */
  add(changed: readonly string[], mustStart: boolean): void {
    const { units } = this.#content;
    for (const unit of unitsOf(this.host)) {
      const needs = loadingFor(unit, changed);
      if (needs === undefined) continue;
      units[unit] = { needs: units[unit]?.needs === 'restart' ? 'restart' : needs };
    }
    this.#content.mustStart ||= mustStart;
    this.#save();
  }

  /** To be called after all files are written. `beforeAgent` runs before the agent restarts, which is the last unit to do so. */
  async workOff(beforeAgent?: () => Promise<void>): Promise<void> {
    const { host, machine } = this;
    const { units } = this.#content;
    const wanted = unitsOf(host);
    const running = await stopUnwanted(host, machine);
    for (const [unit, entry] of Object.entries(units)) {
      const run = wanted.includes(unit) ? running.get(unit) : undefined;
      if (run === undefined || run !== (entry.run ?? run)) delete units[unit];
      else units[unit] = { ...entry, run };
    }
    this.#save();
    for (const unit of wanted) {
      const entry = units[unit];
      if (entry === undefined) continue;
      if (unit === wanted.at(-1)) await beforeAgent?.();
      await machine.systemctl(verbs[entry.needs], unit);
      delete units[unit];
      this.#save();
    }
    if (this.#content.mustStart) await machine.systemctl('start', 'skein.target', ...wanted);
    this.#content.mustStart = false;
    this.#save();
  }

  /** Stops the unit for the work. If this run is killed, the next one starts the unit again. */
  async whileStopped(unit: string, work: () => void): Promise<void> {
    const { mustStart } = this.#content;
    this.add([], true);
    await this.machine.systemctl('stop', unit);
    try {
      work();
    } finally {
      await this.machine.systemctl('start', unit);
    }
    this.#content.mustStart = mustStart;
    this.#save();
  }

  #save(): void {
    const text = JSON.stringify(this.#content);
    if (text === this.#saved) return;
    if (text === nothing) this.machine.remove(backlogPath);
    else this.machine.put({ path: backlogPath, mode: 0o600, text });
    this.#saved = text;
  }
}
