// The client that sends requests to the application all the time, and the outcomes of its requests.

import { cpus } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { demand, soon } from './checks';
import { addressOf, internetAddress, type HostId, type Hosts } from './hosts';

/** The only name that the internet's name server knows. */
export const outsideName = 'www.example.test';
/** The client's requests go to this host, which has no endpoint in nginx's network. */
export const entryHost: HostId = 'h3';
const entryUrl = `http://${addressOf(entryHost)}/`;
/** Requests a second. */
export const rates = { usual: 20, busy: 200 } as const;

export interface Requests {
  readonly sent: number;
  /** The number of failed requests by reason. */
  readonly failed: Readonly<Record<string, number>>;
  /** The time between sending the first and the last request that failed or was late. */
  readonly outageMs: number;
  readonly slowestMs: number;
}

interface Request {
  readonly sentAt: number;
  /** Absent until the request has ended. */
  end?: { readonly outcome: string; readonly tookMs: number };
}

/** TCP repeats a lost SYN after this time. Such a request succeeds, but its user has noticed the outage. */
const lateMs = 1_000;
const isHit = ({ outcome, tookMs }: NonNullable<Request['end']>): boolean =>
  outcome !== 'ok' || tookMs >= lateMs;
const steadySeconds = 3;
/** Low enough for a slow machine, and high enough that the requests outweigh the idle work. */
export const probeRate = 100;
/**
 * All hosts share this machine's processors. At this part of what they carry, a fault leaves room for the work that it causes, such as
 * the start of a container. Above it, requests are late because of the machine, and the trial would blame Skein.
 */
const loadShare = 1 / 3;

/** The processors' time since the boot, in milliseconds. */
function processorTimes(): { readonly all: number; readonly idle: number } {
  const times = cpus().map((each) => each.times);
  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
  return { all: sum(times.flatMap(Object.values)), idle: sum(times.map(({ idle }) => idle)) };
}

/** The requests a second that would take all processors. `probe` waits while a client sends at the `probeRate`. */
export async function capacityDuring(probe: () => Promise<unknown>): Promise<number> {
  const before = processorTimes();
  await probe();
  const after = processorTimes();
  const busy = 1 - (after.idle - before.idle) / (after.all - before.all);
  return Math.round(probeRate / busy);
}

/** `wanted`, or less if this machine would be overloaded by it. */
export function bearableRate(
  capacity: number,
  wanted: number,
  saw: (line: string) => void,
): number {
  const rate = Math.min(wanted, Math.max(rates.usual, Math.round(capacity * loadShare)));
  saw(`this machine carries about ${capacity} requests a second, and the step sends ${rate}`);
  return rate;
}

export class Client {
  /** In the order in which they were sent. */
  readonly #requests: Request[] = [];
  readonly #input: Writable;
  #rate = 0;

  constructor(hosts: Hosts, home: string) {
    const program = join(home, 'lab/application/internet.mjs');
    const args = [internetAddress, outsideName, entryUrl];
    const { stdin, stdout } = hosts.startOutside([process.execPath, program, ...args]);
    // A client that has ended is noticed by its missing requests.
    this.#input = stdin.on('error', () => undefined);
    createInterface(stdout).on('line', (line) => {
      const [, number, at, outcome] = /^(\d+) (\d+) (.*)/.exec(line) ?? [];
      if (outcome === undefined) return;
      const request = (this.#requests[Number(number) - 1] ??= { sentAt: Number(at) });
      if (outcome !== 'sent') request.end = { outcome, tookMs: Number(at) - request.sentAt };
    });
    this.setRate(rates.usual);
  }

  get sent(): number {
    return this.#requests.length;
  }

  setRate(rate: number): void {
    this.#rate = rate;
    this.#input.write(`${rate}\n`);
  }

  /** The requests a second that would take all processors, judged by some seconds without a fault. */
  async measureCapacity(): Promise<number> {
    const rate = this.#rate;
    this.setRate(probeRate);
    const capacity = await capacityDuring(() => this.untilServed());
    this.setRate(rate);
    return capacity;
  }

  /** Resolves when the requests to the former address have ended. */
  async sendTo(url = entryUrl): Promise<void> {
    this.#input.write(`${this.#rate} ${url}\n`);
    const from = this.sent;
    await soon(async () => demand(this.sent > from + 1, 'the client hangs'));
    await this.since(0);
  }

  /** Waits for the requests from number `from` up to now. */
  async since(from: number): Promise<Requests> {
    const requests = this.#requests.slice(from);
    const ended = await soon(async () =>
      requests.map(({ sentAt, end }) => {
        demand(end !== undefined, 'the client hangs');
        return { sentAt, ...end };
      }),
    );
    const failed: Record<string, number> = {};
    for (const { outcome } of ended) {
      if (outcome !== 'ok') failed[outcome] = (failed[outcome] ?? 0) + 1;
    }
    const hit = ended.filter(isHit);
    return {
      sent: requests.length,
      failed,
      outageMs: (hit.at(-1)?.sentAt ?? 0) - (hit[0]?.sentAt ?? 0),
      slowestMs: ended.reduce((most, { tookMs }) => Math.max(most, tookMs), 0),
    };
  }

  /** The failed and late requests from number `from` on, counted by the second in which they were sent, to compare with the hosts' logs. */
  timelineSince(from: number): string[] {
    const counts = new Map<string, number>();
    for (const { sentAt, end } of this.#requests.slice(from)) {
      if (end === undefined || !isHit(end)) continue;
      const time = new Date(sentAt).toISOString().slice(11, 19);
      const kind = `${time} ${end.outcome} after ${Math.floor(end.tookMs / 1_000)} s`;
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
    }
    return [...counts].map(([kind, count]) => `${kind}: ${count}`);
  }

  /** Waits until new requests have succeeded for some seconds, and no earlier one still waits. */
  untilServed(seconds = steadySeconds): Promise<void> {
    const from = this.sent;
    const count = seconds * this.#rate;
    return soon(async () => {
      const requests = this.#requests.slice(from);
      const waiting = requests.findIndex(({ end }) => end === undefined);
      const ended = requests.slice(0, waiting < 0 ? undefined : waiting).slice(-count);
      const failure = ended.findLast(({ end }) => end?.outcome !== 'ok')?.end?.outcome;
      demand(failure === undefined, `the application does not serve: ${failure}`);
      demand(ended.length >= count, 'the client gets no answers');
    });
  }
}
