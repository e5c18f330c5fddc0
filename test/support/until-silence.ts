import type { RequestManyOptions } from '@nats-io/transport-node';

/**
 * For a NATS request with several answers: collects them until none has come for this long. The silence counts from the first answer. A
 * fixed window would end without any answer if the test's own process pauses for as long.
 */
export function untilSilence(silenceMs: number): RequestManyOptions {
  return { strategy: 'stall', maxWait: 5_000, stall: silenceMs };
}
