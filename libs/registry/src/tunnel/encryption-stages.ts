// Takes a network through the stages of turning encryption on or off. Each begins when all hosts of the network have confirmed the one
// before, so two hosts are never more than one stage apart, and no frame is lost. The stage is in the network's record, so the next active
// replica continues.

import { atMost, Rounds, unchanged } from '@skein/basics';
import { keys, storedNetwork, type NetworkRecord, type TunnelStatus } from '@skein/contracts';
import { put } from '@skein/ipam';
import { Deadline } from '@skein/messaging';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import { withDownHosts } from '../state/down-hosts';
import type { NetworkEntry } from '../state/entries';
import type { Handshakes } from './tunnel-status';

export interface EncryptionStagesOptions extends Needs<
  'store' | 'view' | 'feeds' | 'fence' | 'time' | 'logger'
> {
  readonly handshakes: Handshakes;
}

type Awaited = Omit<Programmed, 'faults'>;

/** How long one round waits for the hosts to confirm a stage. */
const roundMs = 1_000;
const catchUpMs = 2_000;

export class EncryptionStages {
  readonly #rounds: Rounds;
  /** By network id: what its stage waited for in the last round. */
  readonly #awaited = new Map<string, Awaited>();
  #unsubscribe: (() => void) | undefined;

  constructor(private readonly options: EncryptionStagesOptions) {
    const retry = (thrown: unknown): boolean => {
      options.logger.failed('change the encryption of networks', { error: String(thrown) });
      return true;
    };
    this.#rounds = new Rounds(() => this.advanceAll().catch(retry), options);
  }

  start(): void {
    const { view } = this.options;
    let seen: number | undefined;
    const follow = (): void => {
      if (seen === view.networkChanges) return;
      seen = view.networkChanges;
      if (this.#changing().length > 0) this.#rounds.wake();
    };
    this.#unsubscribe = view.onChange(follow);
    follow();
  }

  stop(): void {
    this.#unsubscribe?.();
    void this.#rounds.stop();
  }

  /** Waits until the network has passed its stages. Returns the network, and after a timeout also the hosts that are behind. */
  async passed(known: NetworkEntry, waitMs: number): Promise<Awaited & { network: NetworkEntry }> {
    const { view, time } = this.options;
    const current = (): NetworkEntry => {
      const network = view.state.network(known.id);
      return network !== undefined && network.revision > known.revision ? network : known;
    };
    const hasPassed = (): boolean => current().encryptionStage === undefined;
    let unsubscribe = (): void => undefined;
    const passing = new Promise<void>((resolve) => {
      unsubscribe = view.onChange(() => void (hasPassed() && resolve()));
    });
    this.#rounds.wake();
    if (!hasPassed()) await atMost(time, waitMs, passing);
    unsubscribe();
    const awaited = hasPassed() ? undefined : this.#awaited.get(known.id);
    return { behind: [], ...awaited, network: current() };
  }

  /** Invariant (P9): after a restore, the networks that a host keeps encrypted are encrypted again before any share is sent. */
  async restore(reported: TunnelStatus['encrypted']): Promise<void> {
    const { view } = this.options;
    for (const { id, timesDecrypted } of reported) {
      const network = view.state.network(id);
      if (network === undefined || (network.timesDecrypted ?? 0) > (timesDecrypted ?? 0)) continue;
      const isEncrypted = network.encrypted && (network.encryptionStage ?? 'closing') === 'closing';
      if (isEncrypted && network.timesDecrypted === timesDecrypted) continue;
      const change = { encrypted: true, encryptionStage: 'closing', timesDecrypted } as const;
      if (!(await this.#commit(network, { ...change, encryptedSince: undefined })))
        throw new Error(`Network ${network.name} has changed meanwhile`);
    }
  }

  #changing(): NetworkEntry[] {
    return this.options.view.state.networks().filter(({ encryptionStage }) => encryptionStage);
  }

  /** Moves each network on by one stage if its hosts allow it. Returns whether stages are left. */
  async advanceAll(): Promise<boolean> {
    if (!this.options.view.isRestored)
      await Promise.all(this.#changing().map((network) => this.#advance(network)));
    return this.#changing().length > 0;
  }

  async #advance(network: NetworkEntry): Promise<void> {
    const { view, feeds, handshakes, time } = this.options;
    const { id, revision, encrypted, encryptionStage: stage } = network;
    const hosts = () => view.state.hostsOf(id).ids();
    const { faults: _, ...programmed } = await (encrypted && stage === 'preparing'
      ? handshakes.programmed(id, hosts, { from: hosts(), revision, waitMs: roundMs })
      : feeds.programmed(id, hosts, revision, roundMs));
    // Invariant (P9): a host that is down has confirmed nothing, and its containers may still send.
    const behind = withDownHosts(view, programmed.behind, hosts());
    if (behind.length > 0) return void this.#awaited.set(id, { ...programmed, behind });
    this.#awaited.delete(id);
    const next = encrypted
      ? ({ preparing: 'moving', moving: 'closing', closing: undefined } as const)
      : ({ closing: 'moving', moving: 'preparing', preparing: undefined } as const);
    const encryptionStage = stage && next[stage];
    const encryptedSince =
      encrypted && !encryptionStage ? { at: time.wallMs(), revision: view.revision } : undefined;
    await this.#commit(network, { encryptionStage, encryptedSince });
  }

  async #commit({ revision: readAt, ...record }: NetworkEntry, change: Partial<NetworkRecord>) {
    const { store, view, fence, time } = this.options;
    const key = keys.network(record.id);
    const compare = [fence(), unchanged(key, readAt)];
    const success = [put(key, storedNetwork({ ...record, ...change }))];
    const { succeeded, revision } = await store.txn({ compare, success });
    const deadline = Deadline.after(catchUpMs, () => time.monotonicMs());
    if (succeeded) await view.demandReached(revision, deadline);
    return succeeded;
  }
}
