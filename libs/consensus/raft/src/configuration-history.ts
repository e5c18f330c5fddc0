// The configurations in the log, in order. The newest one is in force; truncating the log restores the previous one;
// a snapshot contains the one at its index.
import { assert } from './assert';
import { decodeConfiguration } from './codec';
import type { Configuration, LogEntry, RestoredState } from './types';

export interface ConfigurationPlace {
  /** Index of the configuration's entry. 0 for the first configuration of a cluster. */
  readonly index: number;
  readonly configuration: Configuration;
}

export class ConfigurationHistory {
  private earlier: ConfigurationPlace[] = [];

  constructor(private newest: ConfigurationPlace) {}

  get current(): Configuration {
    return this.newest.configuration;
  }

  get currentIndex(): number {
    return this.newest.index;
  }

  /** Adds an entry of kind `configuration`. */
  append(entry: LogEntry): void {
    const configuration = decodeConfiguration(entry.data);
    assert(configuration !== null, `entry ${entry.index} is not a configuration`);
    this.earlier.push(this.newest);
    this.newest = { index: entry.index, configuration };
  }

  /** Returns true if an earlier configuration is in force again. */
  truncateFrom(index: number): boolean {
    const { newest } = this;
    while (this.newest.index >= index) {
      const before = this.earlier.pop();
      assert(before !== undefined, `no configuration before ${index}`);
      this.newest = before;
    }
    return this.newest !== newest;
  }

  /** Deletes configurations that were replaced at `index` or before. */
  compactTo(index: number): void {
    if (this.newest.index <= index) {
      this.earlier = [];
      return;
    }
    let kept = 0;
    while ((this.earlier[kept + 1]?.index ?? Infinity) <= index) kept += 1;
    this.earlier.splice(0, kept);
  }

  /** The configuration in force at `index`. */
  at(index: number): ConfigurationPlace {
    if (this.newest.index <= index) return this.newest;
    const place = this.earlier.findLast((each) => each.index <= index);
    assert(place !== undefined, `the configuration at ${index} has been compacted`);
    return place;
  }

  /** A snapshot replaces the log. */
  restore(place: ConfigurationPlace): void {
    this.earlier = [];
    this.newest = place;
  }
}

/** After a restart, the newest configuration in the log is in force, whether applied or not. */
export function restoreConfigurations(restored: RestoredState): ConfigurationHistory {
  const { snapshot, entries } = restored;
  const before = snapshot?.configurationIndex ?? restored.configurationIndex ?? snapshot?.index;
  const history = new ConfigurationHistory({
    index: Math.min(before ?? 0, snapshot?.index ?? 0),
    configuration: snapshot?.configuration ?? restored.configuration,
  });
  for (const entry of entries) if (entry.kind === 'configuration') history.append(entry);
  return history;
}
