// Runs in the test cluster's namespaces. It sends a marker between containers on several paths, looks for it in the underlay, and forges
// clear frames. One process has all sockets, so it knows where each datagram has arrived.

import type { RemoteInfo, Socket } from 'node:dgram';
import { setTimeout as delay } from 'node:timers/promises';
import { loadLibc } from '@skein/netlink';
import { nowMs } from '../clock';
import { answerCalls } from '../process-calls';
import { udpSocketIn } from '../sockets';
import { UnderlayTap, type Forgery } from './underlay-tap';

export const witnessPort = 4_900;
const periodMs = 25;
/** Fits into each MTU of the run. */
const datagramBytes = 1_200;

export interface Path {
  readonly name: string;
  /** Names of network namespaces. */
  readonly from: string;
  readonly to: string;
  readonly address: string;
  readonly port: number;
  /** It gets no answer. */
  readonly isMulticast?: true;
}

export interface Count {
  sent: number;
  arrived: number;
  /** Without an answer. */
  lost: number;
}

/** What has happened to a marker. */
export interface Sightings {
  /** Frames in the underlay that had it. */
  inUnderlay: number;
  /** Datagrams with it that have reached their container. */
  carried: number;
  forged: number;
  forgedDelivered: number;
}

interface Window {
  readonly counts: Record<string, Count>;
  /** The paths of unanswered datagrams, by their numbers. */
  readonly open: Map<number, Path>;
  isClosed: boolean;
}

export class Witness {
  readonly #sockets = new Map<string, Socket>();
  readonly #sightings = new Map<string, Sightings>();
  readonly #capture = { frames: 0, missed: 0 };
  #paths: readonly Path[] = [];
  #forgeries: readonly Forgery[] = [];
  #marker = '';
  #window: Window | undefined;
  #sent = 0;

  constructor(private readonly tap: UnderlayTap) {
    setInterval(() => this.#tick(), periodMs);
  }

  async open(netns: string, groups: readonly string[] = []): Promise<void> {
    const socket = await udpSocketIn(`/run/netns/${netns}`, witnessPort);
    for (const group of groups) socket.addMembership(group);
    socket.on('message', (message, from) => this.#receive(netns, String(message), from));
    this.#sockets.set(
      netns,
      socket.on('error', () => undefined),
    );
  }

  close(netns: string): void {
    this.#sockets.get(netns)?.close();
    this.#sockets.delete(netns);
  }

  use(paths: readonly Path[], forgeries: readonly Forgery[]): void {
    [this.#paths, this.#forgeries] = [paths, forgeries];
  }

  /** Sends this marker from now on. */
  mark(marker: string): void {
    this.#marker = marker;
    this.#sightings.set(marker, { inUnderlay: 0, carried: 0, forged: 0, forgedDelivered: 0 });
  }

  sightings(marker: string): Sightings & { frames: number; missed: number } {
    this.#search();
    return { ...(this.#sightings.get(marker) as Sightings), ...this.#capture };
  }

  /** Starts to count datagrams. */
  begin(): void {
    const counts = this.#paths.map(({ name }) => [name, { sent: 0, arrived: 0, lost: 0 }]);
    this.#window = { counts: Object.fromEntries(counts), open: new Map(), isClosed: false };
  }

  /** The counts by path, of some datagrams at least. The last answers may take this long. */
  async end(patienceMs: number): Promise<Record<string, Count>> {
    const window = this.#window as Window;
    for (const least = this.#sent + 3 * this.#paths.length; this.#sent < least;)
      await delay(periodMs);
    window.isClosed = true;
    for (const limit = nowMs() + patienceMs; window.open.size > 0 && nowMs() < limit;)
      await delay(periodMs);
    for (const { name } of window.open.values()) (window.counts[name] as Count).lost += 1;
    this.#window = undefined;
    return window.counts;
  }

  #tick(): void {
    this.#search();
    for (const path of this.#paths) {
      this.#sent += 1;
      const count = this.#window?.isClosed === false ? this.#window.counts[path.name] : undefined;
      if (count !== undefined) {
        count.sent += 1;
        this.#window?.open.set(this.#sent, path);
      }
      const to = path.address.includes(':') ? path.address : `::ffff:${path.address}`;
      const kind = path.isMulticast ? 'notice' : 'question';
      this.#send(path.from, `${kind} ${this.#marker} ${this.#sent} ${path.to}`, to, path.port);
    }
    for (const forgery of this.#forgeries) {
      // Backwards, since the tap sees these frames too.
      this.tap.forge(forgery, witnessPort, `forged ${backwards(this.#marker)}`);
      this.#count(this.#marker, 'forged');
    }
  }

  #send(netns: string, text: string, address: string, port: number): void {
    this.#sockets.get(netns)?.send(text.padEnd(datagramBytes), port, address, () => undefined);
  }

  #receive(netns: string, text: string, from: RemoteInfo): void {
    const [kind, marker = '', number, to] = text.split(' ', 4);
    if (kind === 'forged') return this.#count(backwards(marker), 'forgedDelivered');
    if (kind !== 'answer' && to !== netns) return;
    this.#count(marker, 'carried');
    const path = this.#window?.open.get(Number(number));
    const count = path && this.#window?.counts[path.name];
    if (count !== undefined && kind !== 'answer') count.arrived += 1;
    if (kind === 'question')
      this.#send(netns, `answer ${marker} ${number}`, from.address, from.port);
    else this.#window?.open.delete(Number(number));
  }

  #search(): void {
    for (const frame of this.tap.frames()) {
      this.#capture.frames += 1;
      for (const marker of this.#sightings.keys()) {
        if (frame.includes(marker)) this.#count(marker, 'inUnderlay');
      }
    }
    this.#capture.missed += this.tap.takeMissed();
  }

  #count(marker: string, what: keyof Sightings): void {
    const sightings = this.#sightings.get(marker);
    if (sightings !== undefined) sightings[what] += 1;
  }
}

const backwards = (text: string): string => [...text].reverse().join('');

export async function runWitness(): Promise<void> {
  await answerCalls(new Witness(new UnderlayTap(await loadLibc())));
}
