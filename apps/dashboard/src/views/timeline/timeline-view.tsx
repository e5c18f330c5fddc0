// The newest events, with a slider that shows the topology and the addresses at an earlier time.

import { useMemo, useState } from 'react';
import type { HistoryEvent } from '@skein/contracts';
import { useLive } from '../../gateway/live-context';
import { holdingsOf } from '../../model/address-map';
import { eventSearch } from '../../model/event-text';
import { countText } from '../../model/names-text';
import { worldAt, type History } from '../../model/past';
import { byName, type World } from '../../model/world';
import { Card, Loading, Nothing } from '../../components/card';
import { useSelection } from '../../components/selection';
import { StateLine } from '../../components/state-mark';
import { dateText } from '../../components/time';
import { AddressGrid } from '../addresses/address-grid';
import { AddressStory } from '../addresses/address-story';
import { HostMap } from '../topology/host-map';
import { EventRows } from './event-rows';
import { useEvents } from './use-events';
import '../../style/topology.css';
import '../../style/addresses.css';
import '../../style/timeline.css';

const none: readonly string[] = [];

export default function TimelineView() {
  const { world } = useLive();
  const { words, networkId } = useSelection();
  const search = eventSearch(words);
  const history = useEvents('');
  const found = useEvents(search || undefined);
  /** The revision of the selected time. Undefined: now. */
  const [at, setAt] = useState<number>();
  const [isTooOld, setIsTooOld] = useState(false);
  const shown = useMemo(
    () => (history && at !== undefined ? worldAt(history, at) : world),
    [history, at, world],
  );
  if (history === undefined) return <Loading />;

  const { events, isWhole, extend } = history;
  const laterCount = at === undefined ? 0 : events.filter(({ revision }) => revision > at).length;
  const last = events[laterCount];
  const go = async ({ revision }: HistoryEvent): Promise<void> => {
    let isReached = false;
    await extend((known) => (isReached = (known.at(-1)?.revision ?? Infinity) <= revision)).catch(
      () => undefined,
    );
    setIsTooOld(!isReached);
    if (isReached) setAt(revision);
  };
  const slide = (revision: number | undefined): void => {
    setIsTooOld(false);
    setAt(revision);
  };
  const moment = at === undefined ? 'Now' : last ? dateText(last.at) : 'Before the first event';
  const listed = search ? found : history;
  return (
    <>
      <Card
        title="Time"
        note={`${isWhole ? 'all' : 'the newest'} ${countText(events.length)} events`}
        end={
          <button className="plain" disabled={at === undefined} onClick={() => slide(undefined)}>
            Back to live
          </button>
        }
      >
        <p className="moment" aria-live="polite" data-testid="moment">
          <b>{moment}</b> <span className="soft">revision {at ?? world.revision}</span>
        </p>
        <Slider events={events} at={at} moment={moment} isWhole={isWhole} onSlide={slide} />
        {isTooOld && (
          <StateLine tone="warn">The picture cannot go back as far as that event</StateLine>
        )}
      </Card>
      <div className="grid">
        <Card className="third found" title="Events" note="select an event to go to its time">
          {listed ? (
            <EventRows key={search} list={listed} at={at} onGo={(event) => void go(event)} />
          ) : (
            <Loading />
          )}
        </Card>
        <Card className="most" title="Topology" note={at === undefined ? 'now' : 'then'}>
          <HostMap world={shown} focus={networkId} chosen={none} />
          <p className="soft then" data-testid="then">
            {shown.hosts.size} hosts, {shown.networks.size} networks, {shown.endpoints.size}{' '}
            endpoints
          </p>
        </Card>
      </div>
      <PastAddresses world={shown} at={at} />
    </>
  );
}

/** It has a place for each known revision. The last one is the present. */
function Slider(
  props: Pick<History, 'events' | 'isWhole'> & {
    readonly at: number | undefined;
    readonly moment: string;
    readonly onSlide: (revision: number | undefined) => void;
  },
) {
  const { events, isWhole, at, moment, onSlide } = props;
  const revisions = [
    ...new Set([...events.map(({ revision }) => revision), ...(isWhole ? [0] : [])]),
  ].reverse();
  const end = revisions.length - 1;
  return (
    <input
      type="range"
      min={0}
      max={end}
      value={at === undefined ? end : revisions.indexOf(at)}
      aria-label="Moment"
      aria-valuetext={moment}
      onChange={({ target }) =>
        onSlide(target.valueAsNumber === end ? undefined : revisions[target.valueAsNumber])
      }
    />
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
