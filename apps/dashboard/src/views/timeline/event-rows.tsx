// A list of events, the newest first. Older ones are read when the user asks for them.

import { useMemo, useState } from 'react';
import { SkeinError, type Author, type HistoryEvent } from '@skein/contracts';
import { authorText } from '@skein/gateway-client';
import { StateLine } from '../../components/state-mark';
import { dateText } from '../../components/time';
import { maxEvents } from '../../gateway/event-list';
import { eventText, eventTitle } from '../../model/event-text';
import type { Events } from './use-events';

const firstRows = 50;
const moreRows = 200;

export function EventRows(props: {
  readonly list: Events;
  /** The revision that the view shows. Undefined: now. */
  readonly at: number | undefined;
  readonly onGo: (event: HistoryEvent) => void;
}) {
  const { list, at = Infinity, onGo } = props;
  const { events, isWhole, today, extend } = list;
  /** The rows that were shown stay while new events come. */
  const [oldest, setOldest] = useState<HistoryEvent>();
  const [wanted, setWanted] = useState(firstRows);
  const [failure, setFailure] = useState<string>();
  const rows = events.slice(0, Math.max(wanted, oldest ? events.indexOf(oldest) + 1 : 0));
  if (rows.at(-1) !== oldest) setOldest(rows.at(-1));
  const names = useMemo(() => {
    const deleted = events.filter(({ type }) => type.startsWith('network.'));
    return new Map([
      ...deleted.map(({ subject, body }) => [subject, String(body['name'])] as const),
      ...[...today.networks].map(([id, { name }]) => [id, name] as const),
    ]);
  }, [events, today]);
  const showMore = (): void => {
    const count = rows.length + moreRows;
    setWanted(count);
    setFailure(undefined);
    extend(({ length }) => length >= count).catch((thrown: unknown) =>
      setFailure(SkeinError.from(thrown).message),
    );
  };
  const isReading = !isWhole && events.length < Math.min(wanted, maxEvents) && !failure;
  const hasMore = rows.length < events.length || (!isWhole && events.length < maxEvents);
  return (
    <>
      <ol className="events">
        {rows.map((event) => {
          const author = event.body['author'] as Author | undefined;
          return (
            <li
              key={`${event.revision}.${event.position}`}
              className={event.revision > at ? 'later' : ''}
            >
              <button
                aria-current={event.revision === at ? 'step' : undefined}
                onClick={() => onGo(event)}
              >
                <b>{eventTitle(event)}</b> <span>{eventText(event, names)}</span>
                <span className="soft">
                  {dateText(event.at)}
                  {author && ` · by ${authorText(author)}`}
                </span>
              </button>
            </li>
          );
        })}
      </ol>
      {isWhole && events.length === 0 && <p className="soft">No events</p>}
      {failure && <StateLine tone="bad">{failure}</StateLine>}
      {isReading && <p className="soft running">Reading older events</p>}
      {!isReading && hasMore && (
        <button className="plain" onClick={showMore}>
          Show older
        </button>
      )}
    </>
  );
}
