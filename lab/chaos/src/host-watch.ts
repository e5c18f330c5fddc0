// Polls the registry for the state, boot and repair count of all hosts, and records them.

import { setTimeout as delay } from 'node:timers/promises';
import type { Rest } from '@skein/harness';
import { nowMs } from './clock';
import type { Ledger } from './ledger';
import type { FaultHistory } from './fault-history';

interface SeenHost {
  readonly id: string;
  readonly state: 'up' | 'down';
  readonly bootId: string;
  readonly repairs: number;
}

const everyMs = 700;
/** A host that is reported down may have been down for this long. */
const unseenMs = 5_000;

export class HostWatch {
  #stopped = false;
  #repairs = 0;
  readonly #last = new Map<string, SeenHost>();
  /** In the order of the boots. `known` is called when the registry knows the boot. */
  #awaited: { host: string; bootId: string; known: () => void }[] = [];
  /** How often a host was committed as down. */
  downs = 0;

  constructor(
    private readonly rest: Rest,
    private readonly faultHistory: FaultHistory,
    private readonly ledger: Ledger,
  ) {}

  /** Repairs that agents have reported since the run began. */
  get repairs(): number {
    return this.#repairs;
  }

  async run(): Promise<void> {
    while (!this.#stopped) {
      const askedAt = nowMs();
      const { status, body } = await this.rest.ask({
        method: 'GET',
        path: '/v1/hosts?limit=100',
        timeoutMs: 3_000,
      });
      if (status === 200) for (const host of body.hosts as SeenHost[]) this.#see(host, askedAt);
      await delay(everyMs);
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Calls `known` when the registry knows this boot of the host, or a later one. */
  onBoot(host: string, bootId: string, known: () => void): void {
    this.#awaited.push({ host, bootId, known });
  }

  #see(host: SeenHost, askedAt: number): void {
    const { id, state, repairs, bootId } = host;
    const before = this.#last.get(id);
    this.#last.set(id, host);
    // The agent's counter starts at 0 when the agent restarts; the registry reports it as it is.
    this.#repairs += Math.max(0, repairs - (before?.repairs ?? repairs));
    if (state === 'down' && before?.state === 'up') this.downs += 1;
    if (this.faultHistory.seen(id, state === 'up', askedAt))
      this.ledger.distrust(id, askedAt - unseenMs);
    const latest = this.#awaited.findLastIndex((one) => one.host === id && one.bootId === bootId);
    const isOver = (one: { host: string }, index: number) => one.host === id && index <= latest;
    for (const { known } of this.#awaited.filter(isOver)) known();
    this.#awaited = this.#awaited.filter((one, index) => !isOver(one, index));
  }
}
