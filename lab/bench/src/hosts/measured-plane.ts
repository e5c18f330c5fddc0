// The control plane of `bench hosts`, with the measurements of its processes.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { HttpClient } from '@skein/harness';
import { memoryOf, type ProcessSpec } from '@skein/local-cluster';
import { ControlPlane } from '../control-plane';
import { cpuMsOf } from '../processes';

export interface Pause {
  readonly cpuMs: number;
  readonly wallMs: number;
}

export interface Snapshot {
  readonly index: number;
  readonly bytes: number;
}

const gatewayUrl = 'http://127.0.0.1:8480';
/**
 * Log entries between snapshots, and revisions between compactions. With the defaults, a run would
 * end before the first of them.
 */
export const upkeepEvery = 200;
const managerEnv = {
  SKEIN_SNAPSHOT_ENTRIES: String(upkeepEvery),
  SKEIN_TRAILING_ENTRIES: String(upkeepEvery),
  SKEIN_HISTORY_REVISIONS: String(upkeepEvery),
};

export class MeasuredPlane extends ControlPlane {
  start(): Promise<this> {
    return this.launchAll((specs) => specs.map((spec) => this.#adapted(spec)));
  }

  /** Sends one request to the gateway; throws the error of a failed one. */
  async ask<Reply>(method: string, path: string, body?: unknown): Promise<Reply> {
    const gateway = { url: gatewayUrl, token: this.layout.adminToken };
    return (await HttpClient.ask(gateway, method, path, body)) as Reply;
  }

  cpuMs(name: string): number {
    return cpuMsOf([this.pid(name)]);
  }

  pssMib(name: string): number {
    return memoryOf(this.pid(name)).proportionalKib / 1_024;
  }

  /**
   * A manager's newest snapshot, from its log: the size in its status may be that of an earlier
   * one.
   */
  lastSnapshot(name: string): Snapshot {
    const log = readFileSync(join(this.folder, 'logs', `${name}.log`), 'utf8');
    const line = log.split('\n').findLast((each) => each.includes('"snapshot saved"'));
    return line === undefined ? { index: 0, bytes: 0 } : (JSON.parse(line) as Snapshot);
  }

  /** The longest pauses of these processes' event loops since a time of day. */
  longestPause(names: readonly string[], since: number): Pause {
    const longest = { cpuMs: 0, wallMs: 0 };
    for (const file of names.map((name) => this.#pausesFile(name)).filter(existsSync)) {
      for (const line of readFileSync(file, 'utf8').split('\n').slice(0, -1)) {
        const [at, cpuMs, wallMs] = JSON.parse(line) as [number, number, number];
        if (at < since) continue;
        longest.cpuMs = Math.max(longest.cpuMs, cpuMs);
        longest.wallMs = Math.max(longest.wallMs, wallMs);
      }
    }
    return longest;
  }

  #pausesFile(name: string): string {
    return join(this.folder, 'logs', `${name}.pauses`);
  }

  #adapted(spec: ProcessSpec): ProcessSpec {
    const { SKEIN_HTTP_FD: _, ...env } = spec.env;
    const isManager = spec.name.startsWith('consensus-');
    if (!isManager && spec.name !== 'registry') return { ...spec, env, inheritsHttpSocket: false };
    const [node = '', ...args] = spec.command;
    const probe = join(this.options.home, 'lab/bench/src/hosts/pause-probe.mjs');
    return {
      ...spec,
      command: [node, '--import', probe, ...args],
      env: { ...env, ...(isManager ? managerEnv : {}), BENCH_PAUSES: this.#pausesFile(spec.name) },
    };
  }
}
