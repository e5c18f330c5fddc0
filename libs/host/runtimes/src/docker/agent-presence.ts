// Tells the proxy whether to wait for the agent. A starting engine starts no container, not even on
// its own bridge, until its plugins have answered. So calls wait only for an agent that is coming.

import { atMost, type Time } from '@skein/basics';
import { requestOverSocket, type UnitState } from '@skein/machine';
import { callsRefused } from './docker-ports';

export interface AgentPresenceOptions {
  readonly agentSocket: string;
  /** Undefined if systemd does not run the agent, or does not answer. */
  readonly unitState: () => Promise<UnitState | undefined>;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
}

/** Longer than a restart or an upgrade of the agent takes. All calls share this one wait. */
export const absenceLimitMs = 30_000;
/** An agent that systemd has restarted this often without an answer is broken. */
const maxRestarts = 3;
const probeWaitMs = 250;

export class AgentPresence {
  /** Whether the last check has found the agent away. */
  wasAway = false;
  /** When the agent's silence was noticed, and how often systemd had restarted it by then. */
  #silence: { readonly atMs: number; readonly restarts: number } | undefined;
  /** The last process that systemd has reported as ready. */
  #readyPid = '';
  #hasRefused = false;
  #check: Promise<boolean> | undefined;
  /** A frozen agent leaves the probe open, and answers it when it runs again. */
  #isProbing = false;
  #hasAnswered = false;

  constructor(private readonly options: AgentPresenceOptions) {}

  /** Whether the agent is stopped, masked, broken or frozen. Never rejects. */
  isAway(): Promise<boolean> {
    return (this.#check ??= this.#findAway().then((isAway) => {
      this.#check = undefined;
      return (this.wasAway = isAway && !this.#hasAnswered);
    }));
  }

  /** To be called with each answer of the agent. */
  answered(): void {
    this.#hasAnswered = true;
    this.wasAway = false;
    this.#silence = undefined;
    if (this.#hasRefused) void this.#call(callsRefused);
    this.#hasRefused = false;
  }

  /** To be called when the proxy has answered in place of the agent. */
  refused(): void {
    this.#hasRefused = true;
  }

  /** To be called regularly, so that an absence and a return are noticed without a call. */
  follow(isListening: boolean): void {
    const isInDoubt = this.#silence !== undefined || this.#hasRefused || this.wasAway;
    if (isListening ? isInDoubt : !this.wasAway) void this.isAway();
  }

  async #findAway(): Promise<boolean> {
    const { time, unitState } = this.options;
    if (await this.#answersProbe()) return false;
    const unit = await unitState();
    if (this.#hasAnswered) return false;
    if (unit !== undefined && isStopped(unit)) {
      this.#silence = undefined;
      return true;
    }
    const restarts = Number(unit?.NRestarts ?? 0);
    // systemd counts from 0 again when an operator starts the unit.
    if (this.#silence === undefined || restarts < this.#silence.restarts)
      this.#silence = { atMs: time.monotonicMs(), restarts };
    // Docker starts when the agent is ready, however long the agent has needed for that.
    if (unit?.SubState === 'running' && unit.MainPID !== this.#readyPid) {
      this.#readyPid = unit.MainPID;
      this.#silence = { ...this.#silence, atMs: time.monotonicMs() };
    }
    const isOverdue = time.monotonicMs() - this.#silence.atMs >= absenceLimitMs;
    return isOverdue || restarts - this.#silence.restarts >= maxRestarts;
  }

  async #answersProbe(): Promise<boolean> {
    this.#hasAnswered = false;
    if (this.#isProbing) return false;
    this.#isProbing = true;
    const probe = this.#call('Plugin.Activate').then((isAnswered) => {
      this.#isProbing = false;
      if (isAnswered) this.answered();
    });
    await atMost(this.options.time, probeWaitMs, probe);
    return this.#hasAnswered;
  }

  /** Returns whether the agent has answered. */
  #call(method: string): Promise<boolean> {
    const { agentSocket: socketPath } = this.options;
    return requestOverSocket({ socketPath, method: 'POST', path: `/${method}` }).then(
      () => true,
      () => false,
    );
  }
}

function isStopped({ LoadState, ActiveState, Job }: UnitState): boolean {
  return LoadState !== 'not-found' && ['inactive', 'failed'].includes(ActiveState) && Job === '';
}
