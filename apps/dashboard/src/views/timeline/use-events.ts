// Keeps a list of events up to date while the timeline is open.

import { useEffect, useState } from 'react';
import { EventList } from '../../gateway/event-list';
import { useSource } from '../../gateway/live-context';
import type { History } from '../../model/past';

export interface Events extends History {
  readonly extend: EventList['extend'];
}

const everyMs = { all: 1_000, found: 10_000 };
/** A search waits for this pause in the typing. */
const typingPauseMs = 250;

/** `search`: empty for all events, and undefined for none. Returns undefined until some are read. */
export function useEvents(search: string | undefined): Events | undefined {
  const { client, live } = useSource();
  const [read, setRead] = useState<{ search: string; events: Events }>();
  useEffect(() => {
    if (search === undefined) return undefined;
    let today = live.state().world;
    let isOver = false;
    const list: EventList = new EventList(client, search || undefined, () => {
      const { events, isWhole } = list;
      const extend: Events['extend'] = (isEnough) => list.extend(isEnough);
      if (isOver) return;
      setRead((last) => {
        const isSame =
          last?.search === search &&
          last.events.events === events &&
          last.events.isWhole === isWhole;
        return isSame ? last : { search, events: { events, isWhole, today, extend } };
      });
    });
    const refresh = (): Promise<void> => {
      // The events that are read now include all that this world has seen.
      today = live.state().world;
      return list.refresh();
    };
    const repeat = live.repeat(refresh, () => (search ? everyMs.found : everyMs.all));
    const timer = window.setTimeout(() => repeat.now(), search ? typingPauseMs : 0);
    return () => {
      isOver = true;
      window.clearTimeout(timer);
      repeat.close();
      list.close();
    };
  }, [client, live, search]);
  return read?.search === search ? read?.events : undefined;
}
