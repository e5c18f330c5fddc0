// Commands to the actor of a network, which writes all records of the network.

import {
  commandContract,
  commandEachContract,
  SkeinError,
  type NetworkCommand,
  type ReplyOf,
} from '@skein/contracts';
import { RequestBatcher, type Messenger, type RequestContext } from '@skein/messaging';
import type { Time } from '@skein/basics';

export interface CommandContext extends RequestContext {
  /** Called before the command is sent again although an earlier attempt may still take effect. */
  readonly onRepeat?: (() => void) | undefined;
}

/** Returns when the command is committed. Can be repeated safely. */
export type SendCommand = (
  networkId: string,
  command: NetworkCommand,
  context?: CommandContext,
) => Promise<ReplyOf<typeof commandContract>>;

/** Concurrent commands share a message. */
export function networkCommands(messenger: Pick<Messenger, 'request'>, time: Time): SendCommand {
  const batcher = new RequestBatcher(messenger, commandEachContract, time);
  return async (network, command, context) => {
    try {
      return await batcher.request(network, {
        body: { network, command },
        requestId: context?.requestId ?? command.cause.request,
        timeoutMs: Math.min(commandContract.timeoutMs, context?.deadline.remainingMs() ?? Infinity),
        onRepeat: context?.onRepeat,
      });
    } catch (thrown) {
      return unknownIfLate(thrown);
    }
  };
}

/** An earlier attempt of the command may have been committed. */
export function unknownOutcome(cause: unknown): never {
  throw new SkeinError('unknown_outcome', 'The outcome of the request is unknown', { cause });
}

/** If the actor or the store does not answer in time, it is unknown whether an earlier attempt was committed. */
export function unknownIfLate(thrown: unknown): never {
  const { code, facts } = SkeinError.from(thrown);
  if (code !== 'deadline_exceeded') throw thrown;
  const message = 'The outcome of the request is unknown';
  throw new SkeinError('unknown_outcome', message, { facts, cause: thrown });
}

export const replaced = 'Another replica of the registry is now active';

type AnswerEach = (message: unknown, context: RequestContext) => Promise<never>;

/** Returns one error for the whole message if none of its requests was executed, because the gateway repeats only whole messages. */
export function referToActive(answerEach: AnswerEach): AnswerEach {
  return async (message, context) => {
    const reply = await answerEach(message, context);
    const { replies } = reply as { replies: { ok: boolean; error?: { code: string } }[] };
    if (replies.some(({ error }) => error?.code !== 'not_leader')) return reply;
    throw new SkeinError('not_leader', replaced);
  };
}

/** The items of each command, with the id of their network. */
export function batchesOf<Item extends { readonly networkId: string }>(
  items: readonly Item[],
  size: number,
): [string, Item[]][] {
  const batches: [string, Item[]][] = [];
  const open = new Map<string, Item[]>();
  for (const item of items) {
    let batch = open.get(item.networkId);
    if (batch === undefined || batch.length === size) {
      batch = [];
      open.set(item.networkId, batch);
      batches.push([item.networkId, batch]);
    }
    batch.push(item);
  }
  return batches;
}
