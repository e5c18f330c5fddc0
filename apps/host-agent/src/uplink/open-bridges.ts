// Finds the bridges of the host that Skein's containers may reach: those that lead to other
// machines, and those that belong to no container runtime, such as one of virtual machines. The
// firewall closes all others, so a missing answer opens nothing.

import { atMost, Rounds, type Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';
import { ChangeSocket, loadLibc, type HostBridge } from '@skein/netlink';

export interface OpenBridgesOptions {
  readonly bridges: () => Promise<readonly HostBridge[]>;
  /** Returns the names of the runtimes' bridges. Rejects if a runtime does not answer. */
  readonly askRuntimes: () => Promise<readonly string[]>;
  readonly onChange: () => void;
  readonly time: Pick<Time, 'after'>;
  readonly logger: Pick<Logger, 'info'>;
}

/** A check follows each change of a bridge's ports, and is repeated while an answer is missing. */
const pauseMs = { from: 1_000, to: 30_000 };
/** A starting Docker may answer only after the agent has started. */
const maxStartWaitMs = 1_000;

export class OpenBridges {
  /** It is the same list as long as its names are. */
  names: readonly string[] = [];
  /** Whether the runtimes have said that a bridge is theirs, by the index of the bridge. */
  #answers = new Map<number, boolean>();
  readonly #checks: Rounds;
  #changes: ChangeSocket | undefined;

  constructor(private readonly options: OpenBridgesOptions) {
    this.#checks = new Rounds(() => this.check().catch(() => true), { ...options, pauseMs });
  }

  /** Waits for the first check, so that a restart of the agent closes no bridge for a moment. */
  async start(): Promise<void> {
    this.#changes = new ChangeSocket(await loadLibc(), 'bridgePorts', () => {
      if (this.#changes?.takeChanges()) this.#checks.wake();
    });
    await atMost(this.options.time, maxStartWaitMs, this.#checks.run());
  }

  stop(): void {
    void this.#checks.stop();
    this.#changes?.close();
    this.#changes = undefined;
  }

  /** Returns whether an answer is missing. */
  async check(): Promise<boolean> {
    const bridges = await this.options.bridges();
    this.#answers = new Map(
      [...this.#answers].filter(([known]) => bridges.some(({ index }) => index === known)),
    );
    this.#open(bridges);
    // A runtime creates a bridge before it lists the network, and adds a port only after that.
    const unsure = bridges.filter(
      ({ index, hasPorts, leadsOut }) => hasPorts && !leadsOut && !this.#answers.get(index),
    );
    if (unsure.length === 0) return false;
    const ofRuntimes = await this.options.askRuntimes().catch(() => undefined);
    if (ofRuntimes === undefined) return true;
    for (const { index, name } of unsure) this.#answers.set(index, ofRuntimes.includes(name));
    this.#open(bridges);
    return false;
  }

  #open(bridges: readonly HostBridge[]): void {
    const names = bridges
      .filter(({ index, leadsOut }) => leadsOut || this.#answers.get(index) === false)
      .map(({ name }) => name);
    if (names.join('/') === this.names.join('/')) return;
    this.names = names;
    this.options.logger.info({ bridges: names }, 'containers may reach these bridges of the host');
    this.options.onChange();
  }
}
