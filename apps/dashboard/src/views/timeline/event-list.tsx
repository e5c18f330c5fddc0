// The events up to shortly after the selected time, or all that the search finds. Latest first.

import { useMemo } from 'react';
import type { Author, HistoryEvent } from '@skein/contracts';
import { authorText } from '@skein/gateway-client';
import { useLive } from '../../gateway/live-context';
import { eventText } from '../../model/event-text';
import { FoundRows } from '../../components/found-rows';
import { useSelection } from '../../components/selection';
import { dateText } from '../../components/time';

const shownAfter = 8;

export function EventList(props: {
  readonly events: readonly HistoryEvent[];
  /** Number of events up to the selected time. */
  readonly count: number;
  readonly onGo: (event: HistoryEvent) => void;
}) {
  const { events, count, onGo } = props;
  const { networks } = useLive().world;
  const isSearching = useSelection().words.length > 0;
  const rows = useMemo(() => {
    const names = new Map([...networks].map(([id, { name }]) => [id, name]));
    for (const { type, subject, body } of events)
      if (type.startsWith('network.')) names.set(subject, String(body['name']));
    return events.map((event, index) => {
      const author = event.body['author'] as Author | undefined;
      const by = author === undefined ? '' : ` · by ${authorText(author)}`;
      return { event, index, text: eventText(event, names), by };
    });
  }, [events, networks]);
  return (
    <FoundRows
      items={rows.slice(0, isSearching ? undefined : count + shownAfter).reverse()}
      textsOf={({ event, text, by }) => [event.type, text, by]}
    >
      {(shown) => (
        <ol className="events">
          {shown.map(({ event, index, text, by }) => (
            <li
              key={`${event.revision}.${event.position}`}
              className={index < count ? '' : 'later'}
            >
              <button
                aria-current={index === count - 1 ? 'step' : undefined}
                onClick={() => onGo(event)}
              >
                <b>{event.type}</b> <span>{text}</span>
                <span className="soft">
                  {event.revision} · {dateText(event.at)}
                  {by}
                </span>
              </button>
            </li>
          ))}
        </ol>
      )}
    </FoundRows>
  );
}
