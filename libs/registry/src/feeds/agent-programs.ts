// Sends changes to the agents of hosts. Repeats a request that was lost, and splits one that is too large for a message. The agent joins
// the chunks (libs/host/agent/src/share/share-intake.ts).

import {
  jsonBytes,
  leavesOpen,
  programContract,
  SkeinError,
  withRetry,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import type { Messenger, OnBehalfOf } from '@skein/messaging';
import { addChange, changesIn, emptyDelta, snapshotMarks, type ShareDelta } from '@skein/share';
import { elapsed, type Time } from '@skein/basics';
import type { Fence } from '../ports';

type Chunk = Extract<RequestOf<typeof programContract>, { kind: 'part' }>;
export type ProgramRequest = Exclude<RequestOf<typeof programContract>, Chunk>;
export type ProgramReply = ReplyOf<typeof programContract>;

/**
 * Sends the request to the host's agent and returns its answer. `onBehalf` contains the requests that caused the changes, if they are
 * known.
 */
export type Program = (
  hostId: string,
  request: ProgramRequest,
  onBehalf?: OnBehalfOf,
) => Promise<ProgramReply>;

/** Long enough for an agent to program a large share. */
const programTimeoutMs = 5_000;
/**
 * After this time the request may have been lost, and is repeated once. Must be shorter than the time that attaches wait for their hosts.
 */
const firstAnswerMs = 1_000;
/**
 * Far below the message limit of any NATS server, so that an agent parses a chunk in a few
 * milliseconds.
 */
const chunkBytes = 512 * 1_024;
/** How many times an agent may lose received chunks because of a restart, before sending fails. */
const maxLosses = 3;

export function agentPrograms(
  messenger: Pick<Messenger, 'request'>,
  time: Pick<Time, 'after' | 'monotonicMs'>,
): Program {
  return async (instance, push, onBehalf) => {
    const ask = (request: RequestOf<typeof programContract>): Promise<ProgramReply> => {
      const startedAt = time.monotonicMs();
      const remainingMs = (): number => startedAt + programTimeoutMs - time.monotonicMs();
      let timeoutMs = firstAnswerMs;
      const attempt = async (): Promise<ProgramReply> => {
        // The feed repeats a push to an agent that is away, with the changes since.
        const options = { ...onBehalf, instance, timeoutMs, retryUnavailable: false };
        timeoutMs = programTimeoutMs - firstAnswerMs;
        return messenger.request(programContract, request, options);
      };
      return withRetry(attempt, {
        // If the agent already has the change, it only answers.
        mayRepeat: leavesOpen,
        pause: (ms) => elapsed(time, ms),
        remainingMs,
        pauses: { from: 0, to: 0 },
      });
    };
    try {
      return await ask(push);
    } catch (thrown) {
      const { code, facts } = SkeinError.from(thrown);
      if (code !== 'payload_too_large') throw thrown;
      const limit = Math.min(chunkBytes, Number(facts['limit'] ?? chunkBytes));
      return askInChunks(chunksOf(push, limit), ask);
    }
  };
}

/** Adds the fencing token, by which agents ignore a replica that was paused and does not know yet that it was replaced. */
export function fenced(program: Program, fence: Fence): Program {
  const { value } = fence();
  if (typeof value !== 'number') throw new Error('a fence must compare a revision');
  return (hostId, request, onBehalf) => program(hostId, { ...request, fencing: value }, onBehalf);
}

/**
 * Each answer contains the number of chunks that the agent has, and the next request continues from
 * there.
 */
async function askInChunks(
  chunks: readonly Chunk[],
  ask: (chunk: Chunk) => Promise<ProgramReply>,
): Promise<ProgramReply> {
  let held = 0;
  for (let losses = 0; losses <= maxLosses;) {
    const chunk = chunks[held];
    if (chunk === undefined) break;
    const reply = await ask(chunk);
    if (reply.partsHeld === undefined) return reply;
    if (reply.partsHeld <= held) losses += 1;
    held = Math.min(reply.partsHeld, chunks.length - 1);
  }
  const facts = { parts: chunks.length };
  throw new SkeinError('unavailable', 'The agent repeatedly lost parts of its state', { facts });
}

/** A snapshot is the delta from an empty share. */
export function deltaIn(push: ProgramRequest): ShareDelta {
  return (
    push.kind === 'snapshot' ? { ...emptyDelta(), put: push.share } : push.delta
  ) as ShareDelta;
}

/** Size of a chunk without its items, in bytes. */
const headBytes = 1_024;

/** Splits a request into parts of up to `maxBytes` each, in order. The result is always the same for the same request. */
function chunksOf(push: ProgramRequest, maxBytes: number): Chunk[] {
  const deltas = [emptyDelta()];
  let bytes = headBytes;
  for (const [kind, id, item] of changesIn(deltaIn(push))) {
    const size = jsonBytes(item ?? id) + 1;
    if (bytes + size > maxBytes && bytes > headBytes) {
      deltas.push(emptyDelta());
      bytes = headBytes;
    }
    addChange(deltas.at(-1)!, kind, id, item);
    bytes += size;
  }
  const { fencing, revision, digest } = push;
  const base = push.kind === 'delta' ? { base: push.base } : snapshotMarks;
  return deltas.map((delta, at) => ({
    kind: 'part',
    ...base,
    revision,
    digest,
    part: at + 1,
    parts: deltas.length,
    delta,
    ...(fencing === undefined ? {} : { fencing }),
  }));
}
