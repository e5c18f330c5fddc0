// skein events: past and new events.

import type { Author } from '@skein/contracts';
import { authorText, type StreamedEvent } from '@skein/gateway-client';
import { printableLine, stdout } from '@skein/machine';
import { colors, time } from '@skein/cli-output';
import { followEvents, pastEvents } from '../client/event-stream';
import { untilInterrupt } from '../framework/interrupt';
import type { Session } from '../framework/session';

const pageSize = 1_000;

export interface EventsOptions {
  readonly from?: number;
  readonly prefix?: string;
  readonly by?: string;
  readonly follow?: boolean;
}

/** Without `--from` and `--follow`: all past events. */
export async function events(session: Session, options: EventsOptions) {
  if (options.follow !== true) return past(session, options);
  const { from, prefix, by } = options;
  const onEvent = (event: StreamedEvent): void => print(session.out.json, event);
  await followEvents(session.api, { from, prefix, by, signal: untilInterrupt(), onEvent });
}

async function past({ api, out }: Session, { from = 0, prefix, by }: EventsOptions) {
  const signal = AbortSignal.timeout(60_000);
  for (let next = from; ;) {
    const { events } = await pastEvents(api, { from: next, prefix, by, limit: pageSize }, signal);
    const [first, last] = [events[0], events.at(-1)];
    if (first === undefined || last === undefined) return;
    const isFull = events.length === pageSize;
    // The last revision of a full page may be incomplete. It is left for the next page, unless it fills the whole page.
    const whole = isFull && first.revision < last.revision;
    for (const event of events) {
      if (!whole || event.revision < last.revision) print(out.json, event);
    }
    if (!isFull) return;
    next = whole ? last.revision : last.revision + 1;
  }
}

/** One line for each event, also as JSON. */
function print(json: boolean, event: StreamedEvent): void {
  stdout.line(json ? JSON.stringify(event) : eventLine(event));
}

export function eventLine(event: StreamedEvent): string {
  const at = time(event.at ?? (event.body?.['at'] as number | undefined)) ?? '';
  const revision = String(event.revision ?? '·').padStart(6);
  const told: Readonly<Record<string, unknown>> = event.body ?? {};
  const { revision: _revision, at: _at, author, ...body } = told;
  const facts = Object.entries(body)
    .filter(([, value]) => value !== null && value !== undefined)
    .map(([name, value]) => `${colors.dim(`${name}=`)}${printableLine(scalar(value))}`);
  if (author) facts.push(` ${colors.dim('by')} ${printableLine(authorText(author as Author))}`);
  return `${revision}  ${colors.dim(at)}  ${colors.bold(event.type)}  ${facts.join(' ')}`.trimEnd();
}

function scalar(value: unknown): string {
  if (Array.isArray(value)) return value.map(scalar).join(',');
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}
