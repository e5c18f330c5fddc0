// The results of a write whose answer was lost. It was done at a known revision, so they are read from the history around it.

import { SkeinError, type Operation, type OperationResult } from '@skein/contracts';
import { spanOf, type Span } from '@skein/store';
import type { RangeReply, RangeRequest } from './store';

type Range = (request: RangeRequest) => Promise<RangeReply>;

/** Throws `request_superseded` if they can't be told: the write was done, but its results are gone. */
export async function readResults(
  operations: readonly Operation[],
  revision: number,
  range: Range,
): Promise<OperationResult[]> {
  try {
    return await Promise.all(
      operations.map((operation, at) => {
        const before = operations.slice(0, at).some((each) => isWriteTo(each, operation));
        const after = operations.slice(at + 1).some((each) => isWriteTo(each, operation));
        return readResult(operation, { before, after }, revision, range);
      }),
    );
  } catch (thrown) {
    if (SkeinError.from(thrown).code !== 'revision_compacted') throw thrown;
    throw goneResults();
  }
}

async function readResult(
  operation: Operation,
  written: { readonly before: boolean; readonly after: boolean },
  revision: number,
  range: Range,
): Promise<OperationResult> {
  switch (operation.type) {
    case 'put': {
      if (operation.previous !== true) return { type: 'put' };
      const [previous] = (await range({ key: operation.key, revision: revision - 1 })).kvs;
      return { type: 'put', ...(previous === undefined ? {} : { previous }) };
    }
    case 'delete': {
      // Of two deletions, only the first finds the key.
      if (written.before) throw goneResults();
      const { type: _, previous, ...span } = operation;
      const request = { ...span, revision: revision - 1, countOnly: previous !== true };
      const { kvs, count } = await range(request);
      return { type: 'delete', deleted: count, ...(previous === true ? { previous: kvs } : {}) };
    }
    case 'range': {
      if (written.before && written.after) throw goneResults();
      const { type: _, ...request } = operation;
      // A range sees what the operations before it have written.
      const at = written.after ? revision - 1 : revision;
      const { kvs, count, more } = await range({ ...request, revision: request.revision || at });
      return { type: 'range', kvs, count, more };
    }
    case 'txn':
      throw goneResults();
  }
}

function isWriteTo(write: Operation, operation: Operation): boolean {
  if (write.type === 'range' || operation.type === 'txn') return false;
  return write.type === 'txn' || overlap(spanOf(write), spanOf(operation));
}

function overlap(one: Span, other: Span): boolean {
  return startsBeforeEnd(one, other) && startsBeforeEnd(other, one);
}

function startsBeforeEnd(one: Span, other: Span): boolean {
  const start = one.single ? one.key : one.from;
  if (other.single) return start <= other.key;
  return other.end === undefined || start < other.end;
}

function goneResults(): SkeinError {
  const message = 'The write was committed, but its results are unknown';
  return new SkeinError('request_superseded', message);
}
