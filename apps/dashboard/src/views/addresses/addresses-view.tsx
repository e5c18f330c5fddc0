// The subnets of a network as maps of their addresses, and the details of the selected address.

import { useEffect, useState } from 'react';
import { heldText } from '@skein/share';
import { useLive, useSource } from '../../gateway/live-context';
import { readAddresses, type Addresses } from '../../gateway/lists';
import { Card } from '../../parts/card';
import { useNetworkChoice } from '../../parts/network-legend';
import { NoNetworks } from '../../parts/no-networks';
import { AddressGrid, AddressLegend } from './address-grid';
import { AddressStory } from './address-story';
import '../../style/topology.css';
import '../../style/addresses.css';

const settleMs = 300;

export default function AddressesView() {
  const { world } = useLive();
  const [address, setAddress] = useState<string>();
  const { network, choice } = useNetworkChoice(() => setAddress(undefined));
  const { holders, subnets } = useAddresses(network?.id, world.revision);
  const nameOf = (id: string) => world.endpoints.get(id)?.name ?? id;
  if (network === undefined)
    return (
      <Card title="Addresses">
        <NoNetworks />
      </Card>
    );
  return (
    <div className="grid">
      <Card className="most" title="Addresses" note={`of network ${network.name}`}>
        {choice}
        {(network.subnets ?? []).map((subnet) => (
          <AddressGrid
            key={`${network.id} ${subnet.cidr}`}
            subnet={subnet}
            holdings={holders}
            nameOf={nameOf}
            onLook={setAddress}
          />
        ))}
        <AddressLegend />
        {subnets.map(
          ({ cidr, pool }) =>
            pool && (
              <p key={cidr} className="soft">
                {pool.available} of {pool.size} left in {cidr}: {heldText(pool.held)}
              </p>
            ),
        )}
      </Card>
      <Card className="third follows" title="Address details">
        <AddressStory address={address} network={network.id} revision={world.revision} />
      </Card>
    </div>
  );
}

/** The holders of a network's addresses, read again shortly after each change. */
function useAddresses(networkId: string | undefined, revision: number): Addresses {
  const { client } = useSource();
  const [read, setRead] = useState<Addresses & { of: string }>();
  useEffect(() => {
    if (networkId === undefined) return undefined;
    let isOver = false;
    const ask = () => {
      readAddresses(client, networkId).then(
        (found) => isOver || setRead({ of: networkId, ...found }),
        () => undefined,
      );
    };
    const timer = window.setTimeout(ask, read?.of === networkId ? settleMs : 0);
    return () => {
      isOver = true;
      window.clearTimeout(timer);
    };
    // `read` is not a dependency: it only determines the delay.
  }, [client, networkId, revision]);
  return read !== undefined && read.of === networkId ? read : { holders: [], subnets: [] };
}
