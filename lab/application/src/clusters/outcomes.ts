// Counts the client's writes during an event, and judges Skein's outcome by that of the control.

/** An answer of the client's main.py. An acknowledged write has a number, a failed one an error. */
export interface History {
  readonly writes: readonly {
    readonly endedAtMs: number;
    readonly number?: number;
    readonly error?: string;
  }[];
  readonly stored: readonly number[];
}

export interface Tally {
  readonly acknowledged: number;
  readonly failed: number;
  readonly firstError: string | undefined;
  /** Acknowledged writes that the system lacks, those of earlier events included. */
  readonly lost: number;
  /** The longest time between two acknowledged writes. */
  readonly pauseMs: number;
}

export type EventOutcome =
  | (Tally & { readonly changedAddresses: number })
  | { readonly problem: string };

/** Counts the writes after the first `counted`, which belong to earlier events. */
export function tally({ writes, stored }: History, counted: number): Tally {
  const kept = new Set(stored);
  const errors = writes.slice(counted).flatMap(({ error }) => error ?? []);
  const acknowledged = writes.length - counted - errors.length;
  const times = writes
    .filter(({ error }) => error === undefined)
    .slice(-acknowledged - 1)
    .map(({ endedAtMs }) => endedAtMs);
  return {
    acknowledged,
    failed: errors.length,
    firstError: errors[0],
    lost: writes.filter(({ number }) => number !== undefined && !kept.has(number)).length,
    pauseMs: Math.max(0, ...times.map((time, at) => time - (times[at - 1] ?? time))),
  };
}

/** A control that fails is a problem too, since the event then proves nothing. */
export function problemOf(
  skein: EventOutcome,
  bridge: EventOutcome,
  sparesLeader: boolean,
): string | undefined {
  if ('problem' in skein) return skein.problem;
  if (skein.lost > 0) return `${skein.lost} acknowledged writes are lost`;
  if ('problem' in bridge) return `the control failed: ${bridge.problem}`;
  if (bridge.lost > 0) return `the control lost ${bridge.lost} acknowledged writes`;
  if (sparesLeader && skein.failed > 0 && bridge.failed === 0)
    return `writes failed only on Skein: ${skein.firstError}`;
  return undefined;
}

export function outcomeText(outcome: EventOutcome): string {
  if ('problem' in outcome) return 'failed';
  const { acknowledged, failed, lost, pauseMs, changedAddresses } = outcome;
  const addresses = changedAddresses > 0 ? `, addresses changed: ${changedAddresses}` : '';
  return `${acknowledged}/${failed}/${lost}, ${(pauseMs / 1_000).toFixed(1)} s${addresses}`;
}
