// NATS, three managers, ipam, registry and gateway on loopback, with the commands and settings of a local cluster, but without hosts.

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inboxPrefixOf } from '@skein/authority';
import { answerOf, HttpClient } from '@skein/harness';
import {
  createLayout,
  credentialsFile,
  memoryOf,
  processList,
  type ServiceProcess,
  writeNatsFiles,
  type LocalLayout,
  type ProcessSpec,
} from '@skein/local-cluster';
import { Messenger, readCredentials } from '@skein/messaging';
import { cpuMsOf, loopbackProcess } from '../processes';
import type { WorldSettings } from '../world-settings';

export interface Pause {
  readonly cpuMs: number;
  readonly wallMs: number;
}

export interface Snapshot {
  readonly index: number;
  readonly bytes: number;
}

const natsPort = 4_222;
const gatewayUrl = 'http://127.0.0.1:8480';
/** Log entries between snapshots, and revisions between compactions. With the defaults, a run would end before the first of them. */
export const upkeepEvery = 200;
const managerEnv = {
  SKEIN_SNAPSHOT_ENTRIES: String(upkeepEvery),
  SKEIN_TRAILING_ENTRIES: String(upkeepEvery),
  SKEIN_HISTORY_REVISIONS: String(upkeepEvery),
};

export class ControlPlane {
  readonly layout: LocalLayout = {
    ...createLayout({ managers: 3, hosts: 0 }),
    natsUrl: `nats://127.0.0.1:${natsPort}`,
  };
  readonly #processes = new Map<string, ServiceProcess>();

  constructor(private readonly settings: WorldSettings) {}

  async start(): Promise<void> {
    const { layout, settings } = this;
    mkdirSync(join(settings.dataDir, 'logs'), { recursive: true });
    for (const id of layout.managers) mkdirSync(join(settings.dataDir, id));
    await writeNatsFiles(layout, settings.dataDir, natsPort);
    for (const spec of processList({ ...settings, layout, httpFd: 0 })) {
      const process = loopbackProcess(this.#adapted(spec), settings.dataDir);
      this.#processes.set(spec.name, process);
      process.start();
    }
    await Promise.all([...this.#processes.values()].map((process) => process.ready()));
  }

  async stop(): Promise<void> {
    for (const process of [...this.#processes.values()].reverse()) await process.stop();
    rmSync(this.settings.dataDir, { recursive: true, force: true });
  }

  process(name: string): ServiceProcess {
    const process = this.#processes.get(name);
    if (process === undefined) throw new Error(`process ${name} not found`);
    return process;
  }

  connect(user: 'people' | 'join'): Promise<Messenger> {
    return Messenger.connect({
      servers: [this.layout.natsUrl],
      name: 'bench',
      credentials: readCredentials(credentialsFile(this.settings.dataDir, user)),
      inboxPrefix: inboxPrefixOf(user),
    });
  }

  /** Sends one request to the gateway; throws the error of a failed one. */
  async ask<Reply>(method: string, path: string, body?: unknown): Promise<Reply> {
    const client = await HttpClient.open(gatewayUrl, this.layout.adminToken);
    try {
      return answerOf(await client.request(method, path, body)) as Reply;
    } finally {
      client.close();
    }
  }

  cpuMs(name: string): number {
    return cpuMsOf([this.process(name).pid]);
  }

  pssMib(name: string): number {
    return memoryOf(this.process(name).pid).proportionalKib / 1_024;
  }

  /** A manager's newest snapshot, from its log: the size in its status may be that of an earlier one. */
  lastSnapshot(name: string): Snapshot {
    const log = readFileSync(join(this.settings.dataDir, 'logs', `${name}.log`), 'utf8');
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
    return join(this.settings.dataDir, 'logs', `${name}.pauses`);
  }

  #adapted(spec: ProcessSpec): ProcessSpec {
    const { SKEIN_HTTP_FD: _, ...env } = spec.env;
    const isManager = spec.name.startsWith('consensus-');
    if (!isManager && spec.name !== 'registry') return { ...spec, env, inheritsHttpSocket: false };
    const [node = '', ...args] = spec.command;
    const probe = join(this.settings.home, 'lab/bench/src/hosts/pause-probe.mjs');
    return {
      ...spec,
      command: [node, '--import', probe, ...args],
      env: { ...env, ...(isManager ? managerEnv : {}), BENCH_PAUSES: this.#pausesFile(spec.name) },
    };
  }
}
