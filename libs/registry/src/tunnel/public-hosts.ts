// Sends the traffic of a host with a public address through the tunnel, unless an operator has
// refused encryption. A new host starts that way. One that has talked in clear changes only after
// all others have answered it in the tunnel, so that a closed port cuts nothing off.

import { Rounds } from '@skein/basics';
import { Deadline } from '@skein/messaging';
import { isIndirect, type PublicPaths } from '@skein/share';
import type { HostRegistry } from '../hosts/host-registry';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import { isEncryptionRefused, isOnInternet } from '../hosts/public-paths';
import { askTunnel } from './tunnel-status';

export interface PublicHostsOptions extends Needs<
  'store' | 'view' | 'messenger' | 'time' | 'logger'
> {
  readonly registry: Pick<HostRegistry, 'change'>;
}

const pauseMs = { from: 1_000, to: 5_000 };
const writeTimeoutMs = 5_000;

export class PublicHosts {
  /** By the id of each host that is testing: the hosts that it waits for. */
  awaited: ReadonlyMap<string, readonly string[]> = new Map();
  readonly #rounds: Rounds;
  #stopFollowing: (() => void) | undefined;

  constructor(private readonly options: PublicHostsOptions) {
    this.#rounds = new Rounds(() => this.#round(), { time: options.time, pauseMs });
  }

  start(): void {
    const { view } = this.options;
    let hasAny = view.state.hosts().some(isOnInternet);
    this.#stopFollowing = view.onChange(({ hosts }) => {
      hasAny ||= hosts.flatMap((id) => view.state.host(id) ?? []).some(isOnInternet);
      if (hasAny) this.#rounds.wake();
    });
    if (hasAny) this.#rounds.wake();
  }

  stop(): void {
    this.#stopFollowing?.();
    void this.#rounds.stop();
  }

  /** Returns whether a host is left to do. */
  async #round(): Promise<boolean> {
    const { store, view, logger } = this.options;
    const awaited = new Map<string, string[]>();
    try {
      const isRefused = await isEncryptionRefused(store);
      for (const host of view.isRestored ? [] : view.state.hosts().filter(isOnInternet)) {
        if (isRefused) await this.#set(host, undefined);
        else if (host.publicPaths === undefined) await this.#set(host, 'testing');
        else if (host.publicPaths === 'testing') {
          const silent = await this.#silentTo(host);
          if (silent.length === 0) await this.#set(host, 'encrypted');
          else awaited.set(host.id, silent);
        }
      }
      this.awaited = awaited;
      return awaited.size > 0;
    } catch (thrown) {
      logger.failed('encrypt the paths of public hosts', { error: String(thrown) });
      return true;
    }
  }

  /** Invariant (P4): the containers of a host that is down may still talk, so it counts too. */
  async #silentTo(host: HostEntry): Promise<string[]> {
    const { view, messenger } = this.options;
    const direct = view.state.hosts().filter((other) => other !== host && !isIndirect(host, other));
    const peers = direct.map(({ id }) => id);
    const status = await askTunnel(messenger, host.id, { peers });
    const isSilent = ({ id, state }: HostEntry): boolean =>
      state !== 'up' || (status?.unreached.includes(id) ?? true);
    return direct.filter(isSilent).map(({ id }) => id);
  }

  async #set(host: HostEntry, publicPaths: PublicPaths | undefined): Promise<void> {
    if (host.publicPaths === publicPaths) return;
    const { registry, time } = this.options;
    const deadline = Deadline.after(writeTimeoutMs, () => time.monotonicMs());
    const context = { requestId: 'public-hosts', subject: host.id, deadline };
    await registry.change(host.id, context, ({ publicPaths: _, ...record }) =>
      publicPaths && isOnInternet(record) ? { ...record, publicPaths } : record,
    );
  }
}
