// `bench membership`: measures how fast the death of one of eight real agents is suspected and committed, and whether an agent that only
// pauses stays up. Serf's agents are killed in the same run for comparison.

import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/contracts';
import type { HttpClient, Stack } from '@skein/harness';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import type { Machine } from '../machine';
import { withStack } from '../stack/bench-stack';
import { SerfPeer } from './serf-peer';

export interface MembershipOptions extends BenchRun {
  readonly kills: number;
  readonly pauseMs: number;
  readonly preset: 'lan' | 'local';
  /** Path of serf; null: no comparison. */
  readonly serf: string | null;
}

export interface MembershipReport {
  readonly what: 'membership';
  readonly machine: Machine;
  readonly hosts: number;
  readonly preset: 'lan' | 'local';
  readonly kills: number;
  readonly pauseMs: number;
  readonly rows: readonly FigureRow[];
  readonly missed: number;
}

const hosts = 8;
/** Goal in seconds until the host is committed as down. */
const goalS = 5;
const pollMs = 10;
const limitMs = 60_000;
/** How long after its pause a host is watched, since it could still be declared down. */
const afterPauseMs = 5_000;

const measures: Measure[] = [
  { name: 'suspected by the first', unit: 's' },
  { name: 'down (serf: failed, to the first)', unit: 's', goal: { of: 'value', atMost: goalS } },
  { name: 'failed, to the last', unit: 's' },
];
const pauseMeasures: Measure[] = [
  { name: 'cut off', unit: 'count', goal: { of: 'value', atMost: 0 } },
];

export async function benchMembership(options: MembershipOptions): Promise<MembershipReport> {
  const { preset, kills, pauseMs, serf } = options;
  return withStack({ ...options, hosts, gossipPreset: preset }, async (stack, machine, signal) => {
    const peer = serf === null ? null : await SerfPeer.start(serf, hosts);
    try {
      const rows = await new MembershipBench(stack, peer, options, signal).run();
      const missed = rows.filter(({ met }) => met === false).length;
      return { what: 'membership', machine, hosts, preset, kills, pauseMs, rows, missed };
    } finally {
      await peer?.stop();
    }
  });
}

class MembershipBench {
  constructor(
    private readonly stack: Stack,
    private readonly peer: SerfPeer | null,
    private readonly options: MembershipOptions,
    private readonly signal: AbortSignal,
  ) {}

  async run(): Promise<FigureRow[]> {
    const { kills, pauseMs, progress } = this.options;
    const [client] = (await this.stack.connections(1)) as [HttpClient];
    const samples = { skein: [] as Sample[], peer: [] as Sample[] };
    const paused: Sample[] = [];
    try {
      // The hosts are killed in turn, since a host that restarts too often counts as flapping and stays down for a while.
      for (let kill = 0; kill < kills; kill += 1) {
        const host = `h${(kill % hosts) + 1}`;
        this.signal.throwIfAborted();
        paused.push(await this.pause(client, host));
        samples.skein.push(await this.kill(client, host));
        if (this.peer !== null) samples.peer.push(await this.killPeer(kill % hosts));
        progress(`${kill + 1} of ${kills}: ${JSON.stringify(samples.skein.at(-1))}`);
      }
    } finally {
      client.close();
    }
    const title = `killed, 1 of ${hosts}`;
    return [
      ...rowsOf({ figure: 'kill', title }, measures, samples),
      ...rowsOf({ figure: 'pause', title: `paused for ${pauseMs / 1_000} s` }, pauseMeasures, {
        skein: paused,
        peer: [],
      }),
    ];
  }

  private async kill(client: HttpClient, host: string): Promise<Sample> {
    const { control } = this.stack.cluster;
    const killedAt = performance.now();
    const killedAtWall = Date.now();
    await control.call('kill', { process: `agent-${host}` });
    await this.until(client, host, 'down');
    const downMs = performance.now() - killedAt;
    const suspectedAt = await this.suspectedAt(host, killedAtWall);
    await control.call('start', { process: `agent-${host}` });
    await this.until(client, host, 'up');
    return {
      'down (serf: failed, to the first)': downMs / 1_000,
      ...(suspectedAt === null
        ? {}
        : { 'suspected by the first': (suspectedAt - killedAtWall) / 1_000 }),
    };
  }

  private async pause(client: HttpClient, host: string): Promise<Sample> {
    const { control } = this.stack.cluster;
    const process = `agent-${host}`;
    await control.call('signal', { process, signal: 'SIGSTOP' });
    const wokeAt = performance.now() + this.options.pauseMs;
    let isAwake = false;
    let wasDown = false;
    while (performance.now() < wokeAt + afterPauseMs) {
      if (!isAwake && performance.now() >= wokeAt) {
        await control.call('signal', { process, signal: 'SIGCONT' });
        isAwake = true;
      }
      wasDown ||= (await stateOf(client, host)) === 'down';
      await delay(pollMs);
    }
    await this.until(client, host, 'up');
    return { 'cut off': wasDown ? 1 : 0 };
  }

  private async killPeer(index: number): Promise<Sample> {
    const peer = this.peer as SerfPeer;
    const { suspectMs, firstMs, lastMs } = await peer.kill(index);
    await peer.startAgain(index);
    return {
      'suspected by the first': suspectMs / 1_000,
      'down (serf: failed, to the first)': firstMs / 1_000,
      'failed, to the last': lastMs / 1_000,
    };
  }

  private async until(client: HttpClient, host: string, state: 'up' | 'down'): Promise<void> {
    const deadline = performance.now() + limitMs;
    while ((await stateOf(client, host)) !== state) {
      this.signal.throwIfAborted();
      if (performance.now() > deadline) {
        throw new SkeinError('unavailable', `${host} was not ${state} within ${limitMs} ms`);
      }
      await delay(pollMs);
    }
  }

  /** The time at which the first other agent logged its suspicion; null if none did. */
  private async suspectedAt(host: string, since: number): Promise<number | null> {
    let first: number | null = null;
    for (let index = 1; index <= hosts; index += 1) {
      if (`h${index}` === host) continue;
      const log = join(this.stack.cluster.record.dataDir, 'logs', `agent-h${index}.log`);
      for await (const line of createInterface({ input: createReadStream(log) })) {
        if (!line.includes('"memberSuspect"')) continue;
        const { time, member } = JSON.parse(line) as { time: string; member: string };
        const at = Date.parse(time);
        if (member === host && at >= since && (first === null || at < first)) first = at;
      }
    }
    return first;
  }
}

async function stateOf(client: HttpClient, host: string): Promise<string | undefined> {
  const { status, body } = await client.request('GET', `/v1/hosts/${host}`);
  return status === 200 ? (JSON.parse(body) as { state: string }).state : undefined;
}
