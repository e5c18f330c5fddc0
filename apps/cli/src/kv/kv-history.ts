// skein kv history and watch: past and new revisions of keys.

import { createParser } from 'eventsource-parser';
import type { RevisionEvents, StoreEvent } from '@skein/contracts';
import { isDenied, SkeinError } from '@skein/errors';
import { colors, time, type Cell } from '@skein/cli-output';
import { pause, untilInterrupt } from '../framework/interrupt';
import type { Session } from '../framework/session';

const pageSize = 500;
const pauseMs = 500;

export interface HistoryOptions {
  readonly prefix?: boolean;
  readonly from?: number;
  readonly limit?: number;
}

/** All stored revisions of a key, oldest first. Exit code 3 if there are none. */
export async function history({ api, out }: Session, key: string, options: HistoryOptions) {
  const span = options.prefix === true ? { prefix: key } : { key };
  const most = options.limit ?? Infinity;
  const pageFrom = (from: number | undefined, had: number) => {
    const limit = Math.min(pageSize, most - had);
    return api.get('/v1/kv/history', { ...span, from, limit });
  };
  let page = await pageFrom(options.from, 0);
  const revisions = [...page.revisions];
  while (page.nextRevision !== undefined && revisions.length < most) {
    page = await pageFrom(page.nextRevision, revisions.length);
    revisions.push(...page.revisions);
  }
  const from = page.nextRevision;
  const { revision, compactRevision } = page;
  const rows = revisions.flatMap((change) => change.events.map((event) => row(change, event)));
  const head = ['revision', 'time', 'change', 'key', 'version', 'lease', 'value'];
  out.show({ revision, compactRevision, revisions, nextRevision: from }, () => [
    out.table(head, rows, 'no revisions found'),
    compactRevision > 0 && colors.dim(`revisions up to ${compactRevision} have been compacted`),
    from !== undefined && colors.dim(`… more: continue with --from ${from}`),
  ]);
  if (revisions.length === 0) process.exitCode = 3;
}

function row({ revision, at }: RevisionEvents, { type, kv }: StoreEvent): Cell[] {
  const isPut = type === 'put';
  return [revision, time(at), type, kv.key, isPut ? kv.version : '', kv.lease, kv.value];
}

export interface WatchOptions {
  readonly prefix?: boolean;
  readonly from?: number;
  readonly previous?: boolean;
  readonly progress?: boolean;
  readonly filter?: string;
}

/** Runs until Ctrl-C. If the connection breaks, it continues after the last revision seen, so that no event is missed or repeated. */
export async function watch(session: Session, key: string, options: WatchOptions) {
  const signal = untilInterrupt();
  const { prefix, from, previous, progress, filter } = options;
  const query = { ...(prefix === true ? { prefix: key } : { key }), previous, filter, progress };
  const place: Place = { next: from, hasOpened: false };
  while (!signal.aborted) {
    try {
      await follow(session, { ...query, from: place.next }, place, signal);
    } catch (thrown) {
      if (signal.aborted) return;
      const { code } = SkeinError.from(thrown);
      // If the watch was never open, there is nothing to resume. Compacted revisions and ended tokens can't be recovered either.
      if (!place.hasOpened || code === 'revision_compacted' || isDenied(code)) throw thrown;
    }
    await pause(pauseMs, signal);
  }
}

/** The body of a server-sent event: events for `revision`, and compactRevision for `compacted`. */
interface Message extends RevisionEvents {
  readonly compactRevision: number;
}

interface Place {
  next: number | undefined;
  hasOpened: boolean;
}

async function follow(
  { api, out }: Session,
  query: Record<string, string | number | boolean | undefined>,
  place: Place,
  signal: AbortSignal,
): Promise<void> {
  const reply = await api.open('/v1/kv/watch', query, signal, 'text/event-stream');
  let compacted: number | undefined;
  const parser = createParser({
    onEvent: ({ id, event, data }) => {
      const body = JSON.parse(data) as Message;
      if (id !== undefined) place.next = Number(id) + 1;
      if (event === 'opened') {
        if (!place.hasOpened)
          out.note(colors.dim(`watching from revision ${place.next ?? body.revision + 1}`));
        place.hasOpened = true;
        place.next ??= body.revision + 1;
      } else if (event === 'compacted') {
        compacted = body.compactRevision;
      } else if (event !== 'cutoff') {
        print(out, event ?? 'revision', body);
      }
    },
  });
  const decoder = new TextDecoder();
  for await (const part of reply.parts) {
    parser.feed(decoder.decode(part, { stream: true }));
  }
  if (compacted === undefined) return;
  const message = 'Watch canceled: its next revision has been compacted';
  throw new SkeinError('revision_compacted', message, { facts: { compactRevision: compacted } });
}

function print(out: Session['out'], event: string, body: RevisionEvents): void {
  if (out.json) return out.line(JSON.stringify(event === 'progress' ? { progress: body } : body));
  if (event === 'progress') return out.line(colors.dim(`${body.revision}  no changes`));
  for (const each of body.events) out.line(eventText(body, each));
}

export function eventText(
  { revision, at }: RevisionEvents,
  { type, kv, previous }: StoreEvent,
): string {
  const head = `${revision}  ${colors.dim(time(at) ?? '')}`;
  const before = previous === undefined ? '' : colors.dim(`  (was ${previous.value})`);
  if (type === 'delete') return `${head}  ${colors.red('delete')}  ${kv.key}${before}`;
  const lease = kv.lease === undefined ? '' : colors.dim(`  lease ${kv.lease}`);
  return `${head}  ${colors.green('put')}  ${kv.key} = ${kv.value}${lease}${before}`;
}
