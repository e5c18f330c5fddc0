// Finds what a run has left on the machine: processes of the test cluster, and namespaces, links and mounts outside of it. The processes
// are recognized by the cluster's own namespaces, not by name.

import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';

const kinds = ['pid', 'net', 'mnt'] as const;

function namespaceOf(pid: number, kind: (typeof kinds)[number]): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/${kind}`);
  } catch {
    return null;
  }
}

const lines = (text: string): string[] => text.split('\n').filter((line) => line !== '');

function outside(): string[] {
  const named = existsSync('/run/netns') ? readdirSync('/run/netns') : [];
  const links = lines(execFileSync('ip', ['-o', 'link']).toString());
  const mounts = lines(readFileSync('/proc/self/mounts', 'utf8'));
  return [
    ...named.map((name) => `namespace ${name}`),
    ...links.map((line) => `link ${line.split(': ')[1] ?? line}`),
    ...mounts.map((line) => `mount ${line.split(' ')[1] ?? line}`),
  ];
}

/** Whether the name is one that only a run uses. */
const isOurs = (what: string, dataDir: string): boolean =>
  /^(namespace|link) (c-|sk-|host-h|at-|u-h|p-\d|underlay|skeincheck)/.test(what) ||
  what.includes(dataDir);

export class Leftovers {
  readonly #before = new Set(outside());
  #world: readonly string[] = [];
  /** Keeps the namespaces open, since the kernel gives a freed one's number to the next new one. */
  #held: readonly number[] = [];
  #dataDir = '';

  /** Remembers the cluster's namespaces, from its first process as seen from outside. */
  entered(pid: number, dataDir: string): void {
    this.#dataDir = dataDir;
    this.#world = kinds.flatMap((kind) => namespaceOf(pid, kind) ?? []);
    this.#held = kinds.map((kind) => openSync(`/proc/${pid}/ns/${kind}`, 'r'));
  }

  /** Lists what is left, and releases the namespaces. */
  finish(): string[] {
    const pids = readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .map(Number);
    const alive = pids.filter((pid) =>
      kinds.some((kind) => this.#world.includes(namespaceOf(pid, kind) ?? '')),
    );
    for (const file of this.#held) closeSync(file);
    const more = outside().filter((what) => !this.#before.has(what) && isOurs(what, this.#dataDir));
    return [
      ...alive.map((pid) => `process ${pid}`),
      ...more,
      ...(this.#dataDir !== '' && existsSync(this.#dataDir) ? [`folder ${this.#dataDir}`] : []),
    ];
  }
}
