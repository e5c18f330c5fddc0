// All past events, with a slider that shows the topology and the addresses at any earlier time.

import { useMemo, useState } from 'react';
import type { HistoryEvent } from '@skein/contracts';
import { readEvents } from '../../gateway/lists';
import { useLive } from '../../gateway/live-context';
import { usePolled } from '../../gateway/use-polled';
import { holdingsOf } from '../../model/address-map';
import { joinEvents, placeOf, worldUpTo } from '../../model/past';
import { byName, type World } from '../../model/world';
import { Card, Loading, Nothing } from '../../components/card';
import { useSelection } from '../../components/selection';
import { dateText } from '../../components/time';
import { AddressGrid } from '../addresses/address-grid';
import { AddressStory } from '../addresses/address-story';
import { TopologyGraph } from '../topology/topology-graph';
import { EventList } from './event-list';
import '../../style/topology.css';
import '../../style/addresses.css';
import '../../style/timeline.css';

const none: readonly string[] = [];
/** Live events are appended in between. */
const poll = { read: readEvents, everyMs: (last: unknown) => (last ? 600_000 : 2_000) };

export default function TimelineView() {
  const { world, heard } = useLive();
  const read = usePolled('history', poll);
  const events = useMemo(() => {
    const live = heard.filter((each) => each.revision !== undefined) as unknown as HistoryEvent[];
    return read?.isWhole ? joinEvents(read.events, live) : (read?.events ?? []);
  }, [read, heard]);
  /** Number of events up to the selected time. Undefined: all, including new ones. */
  const [chosen, setChosen] = useState<number>();
  const count = Math.min(chosen ?? events.length, events.length);
  const shown = useMemo(
    () => (count === events.length ? world : worldUpTo(events, count, world)),
    [events, count, world],
  );
  const at = events[count - 1];
  const isNow = count === events.length;
  if (read === undefined) return <Loading />;
  return (
    <>
      <Card
        title="Time"
        note={`${read.isWhole ? '' : 'the first '}${events.length} events`}
        end={
          <button className="plain" disabled={isNow} onClick={() => setChosen(undefined)}>
            Back to live
          </button>
        }
      >
        <p className="moment" aria-live="polite" data-testid="moment">
          <b>{isNow ? 'Now' : at === undefined ? 'Before the first event' : dateText(at.at)}</b>{' '}
          <span className="soft">revision {isNow ? world.revision : (at?.revision ?? 0)}</span>
        </p>
        <input
          type="range"
          min={0}
          max={events.length}
          value={count}
          aria-label="Moment"
          aria-valuetext={
            at === undefined
              ? 'before the first event'
              : `after ${at.type}, revision ${at.revision}`
          }
          onChange={({ target }) => {
            const place = Number(target.value);
            setChosen(place === events.length ? undefined : place);
          }}
        />
      </Card>
      <div className="grid">
        <Card className="most" title="Topology" note={isNow ? 'now' : 'then'}>
          <TopologyGraph world={shown} chosen={none} />
          <p className="soft then" data-testid="then">
            {shown.hosts.size} hosts, {shown.networks.size} networks, {shown.endpoints.size}{' '}
            endpoints
          </p>
        </Card>
        <Card className="third found" title="Events" note="select an event to go to its time">
          <EventList
            events={events}
            count={count}
            onGo={(event) => setChosen(placeOf(events, event.revision))}
          />
        </Card>
      </div>
      <PastAddresses world={shown} at={isNow ? undefined : at?.revision} />
    </>
  );
}

function PastAddresses({ world, at }: { readonly world: World; readonly at: number | undefined }) {
  const networks = byName(world.networks.values());
  const { networkId, chooseNetwork } = useSelection();
  const [address, setAddress] = useState<string>();
  const network = world.networks.get(networkId ?? '') ?? networks[0];
  const holdings = useMemo(
    () => (network === undefined ? [] : holdingsOf(world, network.id)),
    [world, network],
  );
  if (network === undefined) return null;
  const nameOf = (id: string) => world.endpoints.get(id)?.name ?? id;
  return (
    <div className="grid">
      <Card
        className="most"
        title="Addresses"
        note={at === undefined ? 'now' : `at revision ${at}`}
        end={
          <label>
            <span className="unseen">Network</span>
            <select value={network.id} onChange={({ target }) => chooseNetwork(target.value)}>
              {networks.map(({ id, name }) => (
                <option key={id} value={id}>
                  {name}
                </option>
              ))}
            </select>
          </label>
        }
      >
        {network.subnets === undefined ? (
          <Nothing title="Subnets unknown">the network has been deleted</Nothing>
        ) : (
          network.subnets.map((subnet) => (
            <AddressGrid
              key={`${network.id} ${subnet.cidr}`}
              subnet={subnet}
              holdings={holdings}
              nameOf={nameOf}
              onLook={setAddress}
            />
          ))
        )}
      </Card>
      <Card className="third" title="Address details">
        <AddressStory
          address={address}
          network={network.id}
          at={at}
          revision={at ?? world.revision}
        />
      </Card>
    </div>
  );
}
