// The topology: hosts, their endpoints and the tunnels between them, and the path between two selected endpoints.

import { useMemo, useRef, useState } from 'react';
import { useInterest, useLive } from '../../gateway/live-context';
import { byName, containerName, networkName, type Endpoint, type World } from '../../model/world';
import { Card, Nothing } from '../../components/card';
import { NetworkLegend } from '../../components/network-legend';
import { useSelection } from '../../components/selection';
import { endpointTexts, search } from '../../model/search';
import { EndpointCard } from './endpoint-table';
import { HostMap } from './host-map';
import { NetworkCard } from './network-table';
import { PathTrace } from './path-trace';
import { useTraffic } from './use-traffic';
import '../../style/topology.css';

/** With more, the menu of sources has only those of the selected network. */
const mostOptions = 1_500;

export default function TopologyView() {
  useInterest('hosts');
  const { world, reachability } = useLive();
  const rates = useTraffic();
  const { networkId, chooseNetwork, words } = useSelection();
  const endpoints = useMemo(() => byName(world.endpoints.values()), [world.endpoints]);
  const found = useMemo(() => {
    const matches = search(endpoints, words, (endpoint) => endpointTexts(world, endpoint));
    return words.length === 0 ? undefined : new Set(matches.map(({ id }) => id));
  }, [world, endpoints, words]);
  const path = useRef<HTMLDivElement>(null);
  const focus = world.networks.get(networkId ?? '')?.id;
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const [first, second] = chosen.map((id) => world.endpoints.get(id));

  /** Selects the first endpoint of a pair, then the second. A third one, or one of another network, starts a new pair. */
  const choose = (id: string) => {
    const next = world.endpoints.get(id);
    const isSecond =
      first !== undefined &&
      second === undefined &&
      first.id !== id &&
      first.networkId === next?.networkId;
    setChosen(isSecond ? [first.id, id] : [id]);
    if (isSecond) path.current?.scrollIntoView({ block: 'center' });
  };

  return (
    <div className="grid topology">
      <Card
        className="most"
        title="Hosts, endpoints and tunnels"
        note="select two endpoints of a network to trace the path between them"
      >
        <NetworkLegend
          networks={byName(world.networks.values())}
          focus={focus}
          onFocus={chooseNetwork}
        />
        <HostMap
          world={world}
          reachability={reachability}
          focus={focus}
          chosen={chosen}
          found={found}
          rates={rates}
          onChoose={choose}
        />
      </Card>
      <Card className="third" title="Path">
        <Choice
          world={world}
          all={
            endpoints.length <= mostOptions
              ? endpoints
              : endpoints.filter((one) => one.networkId === (first?.networkId ?? focus))
          }
          from={first}
          to={second}
          onChoose={setChosen}
        />
        <div ref={path} />
        {first === undefined || second === undefined ? (
          <Nothing title="No path selected">
            shows each step between two endpoints: addresses, hosts and forwarding entries
          </Nothing>
        ) : (
          <PathTrace from={first} to={second} />
        )}
      </Card>
      <NetworkCard world={world} />
      <EndpointCard world={world} endpoints={endpoints} focus={focus} onChoose={choose} />
    </div>
  );
}

function Choice(props: {
  readonly world: World;
  readonly all: readonly Endpoint[];
  readonly from: Endpoint | undefined;
  readonly to: Endpoint | undefined;
  readonly onChoose: (chosen: readonly string[]) => void;
}) {
  const { world, all, from, to, onChoose } = props;
  const targets = all.filter(
    ({ id, networkId }) => id !== from?.id && networkId === from?.networkId,
  );
  const nameOf = (endpoint: Endpoint) =>
    `${containerName(endpoint)} · ${networkName(world, endpoint.networkId)}${endpoint.sharedName === undefined ? '' : ` · ${endpoint.host}`}`;
  const options = (endpoints: readonly Endpoint[]) => (
    <>
      <option value="">–</option>
      {endpoints.map((endpoint) => (
        <option key={endpoint.id} value={endpoint.id}>
          {nameOf(endpoint)}
        </option>
      ))}
    </>
  );
  return (
    <div className="choice">
      <label>
        From
        <select
          value={from?.id ?? ''}
          onChange={({ target }) => onChoose(target.value === '' ? [] : [target.value])}
        >
          {options(all)}
        </select>
      </label>
      <label>
        To
        <select
          value={to?.id ?? ''}
          disabled={from === undefined}
          onChange={({ target }) =>
            onChoose([from?.id ?? '', target.value].filter((each) => each !== ''))
          }
        >
          {options(targets)}
        </select>
      </label>
    </div>
  );
}
