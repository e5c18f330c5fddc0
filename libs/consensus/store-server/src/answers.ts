// Turns the replica's callbacks into promises, and its refusals into SkeinErrors.

import { SkeinError, type rangeContract, type ParsedRequestOf } from '@skein/contracts';
import type { Answer, ReplicaCore } from '@skein/replica';
import type { RangeReply, ReplyByType, StoreRequest } from '@skein/store';

export function answerOf<Reply>(ask: (answer: Answer<Reply>) => void): Promise<Reply> {
  return new Promise((resolve, reject) => {
    ask((answered) => {
      if (answered.ok) resolve(answered.reply);
      else reject(SkeinError.fromBody(answered.refusal));
    });
  });
}

/** Reads inside the callback, so that the state can't change between its confirmation and the read. */
export function readAt(
  core: ReplicaCore,
  asked: ParsedRequestOf<typeof rangeContract>,
): Promise<RangeReply> {
  const { consistency = 'linearizable', maxStalenessMs, ...request } = asked;
  return answerOf((answer) =>
    core.read(consistency, { maxStalenessMs }, (confirmed) => {
      answer(confirmed.ok ? core.store.range(request) : confirmed);
    }),
  );
}

/** Resolves when a majority of managers has the write on disk. */
export function write<R extends StoreRequest>(
  core: ReplicaCore,
  request: R,
): Promise<ReplyByType[R['type']]> {
  return answerOf((answer) => core.submit(request, answer as Parameters<typeof core.submit>[1]));
}
