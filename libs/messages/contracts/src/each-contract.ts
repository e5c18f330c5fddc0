// Several requests of one contract in one message, each with its own reply.

import * as z from 'zod';
import { defineContract, type Contract } from './contract';

export const errorBodySchema = z.object({
  code: z.string(),
  message: z.string(),
  field: z.string().optional(),
  facts: z.record(z.string(), z.unknown()).optional(),
});

export type EachContract<C extends Contract = Contract> = Contract & { readonly one: C };

/** `command` becomes `command-each`, unless another verb is given. */
export function eachOf<C extends Contract>(one: C, verb = `${one.verb}-each`): EachContract<C> {
  const each = defineContract({
    service: one.service,
    verb,
    description: `Several requests of \`${one.verb}\` that came together, each answered by itself.`,
    request: z.strictObject({
      requests: z
        .array(z.strictObject({ requestId: z.string().min(1).max(128), body: one.request }))
        .min(1)
        .max(256),
    }),
    reply: z.object({
      replies: z.array(
        z.discriminatedUnion('ok', [
          z.object({ ok: z.literal(true), reply: one.reply }),
          z.object({ ok: z.literal(false), error: errorBodySchema }),
        ]),
      ),
    }),
    idempotent: one.idempotent,
    onTimeout: one.onTimeout,
    timeoutMs: one.timeoutMs,
  });
  return Object.freeze({ ...each, one });
}
