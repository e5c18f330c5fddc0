// Runs a transfer with iperf3 between two places and measures its processor time, and measures the times of requests and of pings.

import { createInterface } from 'node:readline';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import type { Place, Places } from '@skein/harness';
import type { Sample } from '../figure';
import { ownProcessors } from './processors';

/** The two ends of a measured connection, from `client` to `server`. */
export interface Way {
  readonly client: Place;
  readonly server: Place;
  /** The server's address for the client. */
  readonly address: string;
}

export type Load = 'tcp-1' | 'tcp-8' | 'udp';

const port = '5201';
const listenLimitMs = 20_000;
const flags: Readonly<Record<Load, readonly string[]>> = {
  'tcp-1': [],
  'tcp-8': ['-P', '8'],
  /** Datagrams of 64 bytes, as many as one sender can send. */
  udp: ['-u', '-l', '64', '-b', '0'],
};

interface Sum {
  readonly bytes: number;
  readonly bits_per_second: number;
  readonly seconds: number;
  readonly packets?: number;
  readonly lost_packets?: number;
}

interface Result {
  readonly end: {
    readonly sum_received?: Sum;
    readonly sum: Sum;
    /** In percent of one processor. */
    readonly cpu_utilization_percent: {
      readonly host_total: number;
      readonly remote_total: number;
    };
  };
  readonly error?: string;
}

/** The processor time includes both programs, their time in the kernel, and the kernel's threads for packets. */
export async function transfer(
  places: Places,
  { client, server, address }: Way,
  load: Load,
  seconds: number,
): Promise<Sample> {
  const serving = places.start(server, ['iperf3', '-s', '-1', '--forceflush', '-p', port]);
  try {
    await listening(serving.stdout);
    const pinned = ownProcessors();
    const where = pinned === null ? [] : ['-A', pinned.join()];
    const args = ['-c', address, '-p', port, '-t', String(seconds), '-J', ...where, ...flags[load]];
    const before = softirqMs();
    const text = await places.run(client, ['iperf3', ...args], seconds * 1_000 + 30_000);
    const softMs = softirqMs() - before;
    const { end, error } = JSON.parse(text) as Result;
    if (error !== undefined) throw new SkeinError('internal', `iperf3 to ${address}: ${error}`);
    const { host_total: here, remote_total: there } = end.cpu_utilization_percent;
    if (load === 'udp') {
      const { packets = 0, lost_packets: lost = 0, seconds: took } = end.sum;
      const spentUs = ((here + there) / 100) * took * 1e6 + softMs * 1_000;
      return {
        'packets that arrived': (packets - lost) / took,
        lost: (lost * 100) / packets,
        'processor time': spentUs / (packets - lost),
      };
    }
    const received = end.sum_received ?? end.sum;
    const spentMs = ((here + there) / 100) * received.seconds * 1_000 + softMs;
    return {
      throughput: received.bits_per_second / 1e9,
      'processor time': spentMs / ((received.bytes * 8) / 1e9),
    };
  } finally {
    serving.kill();
  }
}

export function listening(output: NodeJS.ReadableStream | null): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () =>
        reject(new SkeinError('unavailable', 'iperf3 did not start its server: is it installed?')),
      listenLimitMs,
    );
    createInterface({ input: output as NodeJS.ReadableStream }).on('line', (line) => {
      if (!line.includes('listening')) return;
      clearTimeout(timer);
      resolve();
    });
  });
}

/** The kernel's ticks are 10 ms on every Linux that Node supports. */
const msPerTick = 10;

/** Processor time of the kernel's ksoftirqd threads, which handle packets under high load. */
function softirqMs(): number {
  const ticks = softirqThreads().map((pid) => {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return Number(fields[11]) + Number(fields[12]);
  });
  return ticks.reduce((sum, each) => sum + each, 0) * msPerTick;
}

let knownThreads: readonly string[] | null = null;

function softirqThreads(): readonly string[] {
  knownThreads ??= readdirSync('/proc').filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('ksoftirqd/');
    } catch {
      return false;
    }
  });
  return knownThreads;
}

/** Times in milliseconds of requests on one TCP connection between two Node programs, one request at a time. */
export async function requests(
  places: Places,
  { client, server, address }: Way,
  { home, seconds }: { readonly home: string; readonly seconds: number },
): Promise<number[]> {
  const program = [
    process.execPath,
    join(home, 'lab/bench/src/dataplane/request-program.mjs'),
    port,
  ];
  const on = (processor: number | undefined): string[] =>
    processor === undefined ? program : ['taskset', '-c', String(processor), ...program];
  const [here, there] = ownProcessors() ?? [];
  const serving = places.start(server, on(there));
  try {
    await listening(serving.stdout);
    const argv = [...on(here), address, String(seconds)];
    return JSON.parse(await places.run(client, argv, seconds * 1_000 + 30_000)) as number[];
  } finally {
    serving.kill();
  }
}

const pingEveryS = 0.005;

/** Round-trip times in milliseconds of all answered pings, in order. */
export async function roundTrips(places: Places, way: Way, seconds: number): Promise<number[]> {
  const count = String(Math.round(seconds / pingEveryS));
  const args = ['ping', '-n', '-i', String(pingEveryS), '-c', count, '-W', '1', way.address];
  const text = await places.run(way.client, args, seconds * 1_000 + 30_000);
  return [...text.matchAll(/time=([\d.]+) ms/g)].map(([, ms]) => Number(ms));
}

export function latencySample(times: readonly number[]): Sample {
  const sorted = times.toSorted((one, other) => one - other);
  const at = (share: number): number => (sorted[Math.floor(sorted.length * share)] ?? 0) * 1_000;
  return { p50: at(0.5), p99: at(0.99) };
}
