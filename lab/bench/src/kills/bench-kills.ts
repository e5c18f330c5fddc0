// `bench kills`: attaches 10 endpoints per second through REST while processes are killed with SIGKILL, one after the other. Reports for
// each kind of process how many attaches failed or were slow. The local cluster restarts the killed processes.

import { setTimeout as delay } from 'node:timers/promises';
import type { Stack } from '@skein/harness';
import { waitFor, type BenchRun } from '../bench-run';
import type { Machine } from '../machine';
import { withStack } from '../stack/bench-stack';
import { attachSteadily, type Attach } from './attach-stream';

export const killTargets = [
  'none',
  'registry',
  'ipam',
  'leader',
  'follower',
  'nats',
  'gateway',
  'agent',
] as const;
export type KillTarget = (typeof killTargets)[number];

export interface KillsOptions extends BenchRun {
  /** For each target. */
  readonly kills: number;
  readonly only: readonly KillTarget[];
}

export interface KillRow {
  readonly target: KillTarget;
  readonly kills: number;
  readonly attaches: number;
  readonly failed: number;
  /** Failed attaches by error code. */
  readonly codes: Readonly<Record<string, number>>;
  /** Attaches whose client had to connect to the gateway again. */
  readonly reconnected: number;
  readonly medianMs: number;
  readonly slowestMs: number;
  readonly slow: number;
  /** Share of all attaches that took longer than the limit. */
  readonly slowShare: number;
}

export interface KillsReport {
  readonly what: 'kills';
  readonly machine: Machine;
  readonly hosts: number;
  readonly perSecond: number;
  readonly slowMs: number;
  readonly rows: readonly KillRow[];
}

const hosts = ['h1', 'h2', 'h3'];
const networks = ['one', 'two', 'three', 'four'];
const perSecond = 10;
/** An attach that takes longer counts as slow. */
const slowMs = 2_000;
/** Number of attaches around each kill, and the number of the attach during which the process is killed. */
const attachesPerKill = 50;
const killedDuring = 5;
/** The kill comes at a random time up to this long after that attach was sent, so that it hits different steps. */
const killWithinMs = 10;
const settleTimeoutMs = 30_000;

export async function benchKills(options: KillsOptions): Promise<KillsReport> {
  const { kills, only, progress } = options;
  return withStack(
    { ...options, hosts: hosts.length, restart: true },
    async (stack, machine, signal) => {
      for (const [at, name] of networks.entries()) {
        const subnets = [{ cidr: `10.${64 + at}.0.0/16` }];
        await stack.createNetwork({ name, subnets });
        // The first endpoints of a network take longer, so they are not measured.
        const endpoints = hosts.map((host) => ({ host }));
        await stack.askUntilDone('POST', `/v1/networks/${name}/endpoints:batch`, { endpoints });
      }
      const rows: KillRow[] = [];
      for (const target of only) {
        const attaches: Attach[] = [];
        for (let kill = 0; kill < kills; kill += 1) {
          signal.throwIfAborted();
          await settled(stack, signal);
          attaches.push(...(await attachAndKill(stack, target, kill)));
        }
        rows.push(rowOf(target, kills, attaches));
        progress(JSON.stringify(rows.at(-1)));
      }
      return { what: 'kills', machine, hosts: hosts.length, perSecond, slowMs, rows };
    },
  );
}

async function attachAndKill(stack: Stack, target: KillTarget, kill: number): Promise<Attach[]> {
  const process = await processOf(stack, target, kill);
  let killed: Promise<unknown> = Promise.resolve();
  const attaches = await attachSteadily(stack, {
    count: attachesPerKill,
    perSecond,
    networks,
    hosts,
    sent: (number) => {
      if (number !== killedDuring || process === null) return;
      killed = delay(Math.random() * killWithinMs).then(() =>
        stack.cluster.control.call('signal', { process, signal: 'SIGKILL' }),
      );
    },
  });
  await killed;
  return attaches;
}

interface ClusterStatus {
  readonly leaderId: string | null;
  readonly members: readonly { readonly id: string; readonly healthy: boolean }[];
}

/** The name of the process to kill. Hosts and followers are killed in turn. */
async function processOf(stack: Stack, target: KillTarget, kill: number): Promise<string | null> {
  if (target === 'none') return null;
  if (target === 'agent') return `agent-${hosts[kill % hosts.length]}`;
  if (target !== 'leader' && target !== 'follower') return target;
  const { leaderId, members } = (await stack.askUntilDone('GET', '/v1/cluster')) as ClusterStatus;
  const followers = members.filter(({ id }) => id !== leaderId);
  return `consensus-${target === 'leader' ? leaderId : followers[kill % followers.length]?.id}`;
}

/** Waits until the cluster has recovered from the last kill: every process runs, every replica follows the leader, every host is up. */
export async function settled(stack: Stack, signal: AbortSignal): Promise<void> {
  await waitFor(
    'the cluster to recover',
    () => signal.aborted || isSettled(stack),
    settleTimeoutMs,
  );
  signal.throwIfAborted();
}

async function isSettled(stack: Stack): Promise<boolean> {
  const { processes } = await stack.cluster.control.call('status', {});
  if (!processes.every(({ running }) => running)) return false;
  const cluster = (await stack.askUntilDone('GET', '/v1/cluster')) as ClusterStatus;
  if (cluster.leaderId === null || !cluster.members.every(({ healthy }) => healthy)) return false;
  const listed = (await stack.askUntilDone('GET', '/v1/hosts')) as { hosts: { state: string }[] };
  return listed.hosts.every(({ state }) => state === 'up');
}

function rowOf(target: KillTarget, kills: number, attaches: readonly Attach[]): KillRow {
  const codes: Record<string, number> = {};
  for (const { code } of attaches) if (code !== undefined) codes[code] = (codes[code] ?? 0) + 1;
  const times = attaches.map(({ ms }) => Math.round(ms)).toSorted((one, other) => one - other);
  const slow = times.filter((ms) => ms > slowMs).length;
  return {
    target,
    kills: target === 'none' ? 0 : kills,
    attaches: attaches.length,
    failed: attaches.filter(({ code }) => code !== undefined).length,
    codes,
    reconnected: attaches.filter(({ reconnects }) => reconnects > 0).length,
    medianMs: times[times.length >> 1] ?? 0,
    slowestMs: times.at(-1) ?? 0,
    slow,
    slowShare: slow / attaches.length,
  };
}
