// Tries several ways side by side. The better ones begin first, as in Happy Eyeballs (RFC 8305).

import { setTimeout as delay } from 'node:timers/promises';

export interface Way<Result> {
  readonly afterMs: number;
  /** Must end what it has begun when the signal comes, also after its success. */
  readonly open: (signal: AbortSignal) => Promise<Result>;
}

/** Rejects with the error of the first way if none succeeds. The signal also ends the winner. */
export async function firstSuccess<Result>(
  ways: readonly Way<Result>[],
  signal: AbortSignal,
): Promise<Result> {
  const ends = ways.map(() => new AbortController());
  const attempts = ways.map(async ({ afterMs, open }, at) => {
    const own = AbortSignal.any([signal, ends[at]!.signal]);
    if (afterMs > 0) await delay(afterMs, undefined, { signal: own });
    return { at, result: await open(own) };
  });
  const winner = await Promise.any(attempts).catch((thrown: AggregateError) => thrown);
  for (const [at, end] of ends.entries()) if (!('at' in winner) || at !== winner.at) end.abort();
  if ('at' in winner) return winner.result;
  throw winner.errors[0];
}
