// The details of an address: its holder, since when and by which request, and earlier holders.

import { useEffect, useState } from 'react';
import { SkeinError, type ReplyOf, type addressHistoryContract } from '@skein/contracts';
import { useSource } from '../../gateway/live-context';
import { Nothing } from '../../components/card';
import { StateMark } from '../../components/state-mark';
import { dateText } from '../../components/time';

type Story = ReplyOf<typeof addressHistoryContract>;
type Holder = Story['holders'][number];

const restMs = 120;
const limitMs = 10_000;

export function AddressStory(props: {
  readonly address: string | undefined;
  readonly network: string;
  /** A revision of the past; undefined: now. */
  readonly at?: number | undefined;
  readonly revision: number;
}) {
  const { address, network, at, revision } = props;
  const { client } = useSource();
  const [story, setStory] = useState<Story | Error>();
  useEffect(() => {
    if (address === undefined) return undefined;
    const ended = new AbortController();
    // Delayed, so that the cells that the pointer only crosses cause no requests.
    const timer = window.setTimeout(() => {
      const query = { address, network, at };
      client.ask('/v1/addresses/{address}', query, limitMs, ended.signal).then(
        (found) => setStory(found),
        (thrown: unknown) => {
          if (!ended.signal.aborted) setStory(thrown as Error);
        },
      );
    }, restMs);
    return () => {
      window.clearTimeout(timer);
      ended.abort();
    };
  }, [client, address, network, at, revision]);

  if (address === undefined)
    return <Nothing title="No address selected">point to a cell, or use the arrow keys</Nothing>;
  return (
    <div className="story" aria-live="polite">
      <p className="mono chosen-address">{address}</p>
      {story === undefined || (!(story instanceof Error) && story.address !== address) ? (
        <p className="soft">…</p>
      ) : story instanceof SkeinError && story.code === 'address_not_found' ? (
        <StateMark tone="idle">
          {'missing' in story.facts ? story.message : 'Never allocated'}
        </StateMark>
      ) : story instanceof Error ? (
        <StateMark tone="bad">{story.message}</StateMark>
      ) : (
        <>
          {story.holders.length === 0 ? <StateMark tone="idle">Free</StateMark> : null}
          <Holders holders={story.holders} />
          {story.past.length === 0 ? null : <h3>Earlier holders</h3>}
          <Holders holders={story.past} />
          {story.missing?.map((gap) => (
            <p key={gap.throughRevision} className="soft">
              History is missing {gap.since === undefined ? '' : `from ${dateText(gap.since)} `}
              until {dateText(gap.until)}
            </p>
          ))}
        </>
      )}
    </div>
  );
}

function Holders({ holders }: { readonly holders: readonly Holder[] }) {
  return (
    <ol>
      {holders.map((holder) => (
        <li key={`${holder.networkId} ${holder.sinceRevision} ${holder.endpointId}`}>
          <b>{holder.endpointName ?? holder.endpointId ?? holder.kind}</b>
          {holder.host === null ? '' : ` on ${holder.host}`}
          <span className="soft">
            {holder.network}, since revision {holder.sinceRevision}, {dateText(holder.since)}
            {holder.until === undefined ? '' : `, until ${dateText(holder.until)}`}
          </span>
          <span className="soft mono">{holder.request}</span>
        </li>
      ))}
    </ol>
  );
}
