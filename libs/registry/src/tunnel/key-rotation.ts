// Begins rotations on schedule, and ends them: the old key of a host is withdrawn when neither it nor a peer sends with it any more.
// The state is in the records of the hosts, so the next active replica continues. Without a host that has a key there is no timer.

import { elapsed, Rounds } from '@skein/basics';
import { maxAwaitedHosts, pageOf, type HostKey, type PageRequest } from '@skein/contracts';
import type { HostTunnel } from '@skein/contracts';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { HostKeys } from './host-keys';
import { askTunnel } from './tunnel-status';

export interface KeyRotationOptions extends Needs<
  'view' | 'feeds' | 'messenger' | 'time' | 'logger'
> {
  readonly keys: HostKeys;
  /** 0: no schedule. */
  readonly maxKeyAgeMs: number;
}

interface Rotation {
  readonly newKey: string;
  /** A host that has programmed this revision has the new key. */
  readonly revision: number;
  /** The peers that have left the old key. */
  readonly confirmed: Set<string>;
  /** The peers to which the host itself still sends with it. Undefined until it has answered. */
  lagging?: readonly string[];
  /** The peers that are down, and with which it has no handshake either. */
  gone?: ReadonlySet<string>;
}

export const defaultMaxKeyAgeMs = 7 * 86_400_000;
const scheduleEveryMs = 60_000;
/** So that a large cluster does not rotate all at once. */
const maxBegunTogether = 16;
/** For packets that are still on their way when the last host confirms. */
const inFlightMs = 250;
/** A host that has been down for less may be rebooting, and then uses the keys of its saved state (P12). */
const rebootMs = 5 * 60_000;

export class KeyRotation {
  /** By host id. */
  readonly #rotations = new Map<string, Rotation>();
  readonly #rounds: Rounds;
  #cancelSchedule: (() => void) | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(private readonly options: KeyRotationOptions) {
    const retry = (thrown: unknown): boolean => {
      options.logger.failed('end rotations of keys', { error: String(thrown) });
      return true;
    };
    this.#rounds = new Rounds(() => this.#endConfirmed().catch(retry), options);
  }

  start(): void {
    const { view } = this.options;
    this.#unsubscribe = view.onChange(({ hosts }) => hosts.forEach((id) => this.#follow(id)));
    for (const { id } of view.state.hosts()) this.#follow(id);
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#cancelSchedule?.();
    void this.#rounds.stop();
  }

  list(page: PageRequest): { keys: HostKey[]; cursor?: string; revision: number } {
    const { state, revision } = this.options.view;
    const viewOf = ({ id, name, tunnel }: HostEntry): HostKey => {
      const { keys, isRotationDue } = tunnel as HostTunnel;
      const { publicKey, since } = keys.at(-1) as HostTunnel['keys'][number];
      const key = { host: id, name, publicKey, since };
      if (keys.length === 1) return { ...key, state: isRotationDue ? 'due' : 'current' };
      const awaited = this.#awaited(id).slice(0, maxAwaitedHosts);
      const waitsFor = awaited.flatMap((each) => state.host(each)?.name ?? []);
      return { ...key, state: 'rotating', waitsFor };
    };
    const hosts = state.hosts().filter(({ tunnel }) => tunnel !== undefined);
    const { items: keys, ...rest } = pageOf(hosts, ({ name }) => name, page, viewOf);
    return { keys, ...rest, revision };
  }

  #follow(id: string): void {
    const host = this.options.view.state.host(id);
    const newKey = host?.tunnel?.keys[1]?.publicKey;
    if (host?.tunnel !== undefined) this.#schedule();
    if (host === undefined || newKey === undefined) return void this.#rotations.delete(id);
    if (this.#rotations.get(id)?.newKey !== newKey)
      this.#rotations.set(id, { newKey, revision: host.revision, confirmed: new Set() });
    this.#rounds.wake();
  }

  #schedule(): void {
    const { view, keys, maxKeyAgeMs, time, logger } = this.options;
    if (this.#cancelSchedule !== undefined || maxKeyAgeMs === 0) return;
    this.#cancelSchedule = time.after(Math.min(scheduleEveryMs, maxKeyAgeMs / 2), () => {
      this.#cancelSchedule = undefined;
      this.#schedule();
      const old = view.state.hosts().filter(({ tunnel }) => {
        if (tunnel?.keys.length !== 1 || tunnel.isRotationDue) return false;
        return tunnel.keys.every(({ since }) => time.wallMs() - since >= maxKeyAgeMs);
      });
      keys.markDue(old.slice(0, maxBegunTogether).map(({ id }) => id)).catch((thrown: unknown) => {
        logger.failed('begin rotations of keys', { error: String(thrown) });
      });
    });
  }

  /** Invariant (P4): a peer that is down counts while its kernel makes handshakes, since its containers still talk. */
  #awaited(id: string): string[] {
    const { state } = this.options.view;
    const { confirmed, gone, lagging = [id] } = this.#rotations.get(id) ?? {};
    const unconfirmed = [...state.peers.peersOf(id)].filter((peer) => {
      const { state: life, since = 0, tunnel } = state.host(peer) ?? {};
      const staysDown = life === 'down' && this.options.time.wallMs() - since >= rebootMs;
      const isGone = staysDown && gone?.has(peer) === true;
      return peer !== id && !isGone && tunnel !== undefined && !confirmed?.has(peer);
    });
    return [...new Set([...unconfirmed, ...lagging])];
  }

  /** Each host is asked once a round, for all rotations. Returns whether any is left. */
  async #endConfirmed(): Promise<boolean> {
    const { view, keys, time } = this.options;
    if (view.isRestored) return this.#rotations.size > 0;
    const questions = new Map<string, Map<string, Rotation>>();
    for (const [id, rotation] of this.#rotations) {
      for (const asked of [id, ...this.#awaited(id)])
        questions.getOrInsert(asked, new Map()).set(id, rotation);
    }
    await Promise.all([...questions].map(([asked, about]) => this.#ask(asked, about)));
    const done = new Map([...this.#rotations].filter(([id]) => this.#awaited(id).length === 0));
    if (done.size > 0) await elapsed(time, inFlightMs);
    await keys.change([...done.keys()], ({ id, tunnel }) => {
      const isSame = tunnel?.keys[1]?.publicKey === done.get(id)?.newKey;
      return tunnel && isSame && this.#awaited(id).length === 0
        ? { ...tunnel, keys: tunnel.keys.slice(1) }
        : tunnel;
    });
    return this.#rotations.size > 0;
  }

  async #ask(asked: string, about: ReadonlyMap<string, Rotation>): Promise<void> {
    const { view, feeds, messenger } = this.options;
    const acked = feeds.feed(asked)?.acked ?? 0;
    const known = [...about].filter(([, { revision }]) => revision <= acked);
    const all = about.has(asked) ? [...view.state.peers.peersOf(asked)] : [];
    const peers = all.filter((id) => view.state.host(id)?.state === 'down');
    const status = known.length > 0 ? await askTunnel(messenger, asked, { peers }) : undefined;
    if (status === undefined) return;
    const lagging = new Set(status.usesOldKeyWith);
    for (const [id, rotation] of known) {
      if (id === asked)
        [rotation.lagging, rotation.gone] = [[...lagging], new Set(status.unreached)];
      else if (!lagging.has(id)) rotation.confirmed.add(asked);
    }
  }
}
