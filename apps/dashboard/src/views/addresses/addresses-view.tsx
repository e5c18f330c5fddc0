// The subnets of a network as maps of their addresses, and the details of the selected address.

import { useState } from 'react';
import { heldText } from '@skein/share';
import { useLive } from '../../gateway/live-context';
import { readAddresses, type Addresses } from '../../gateway/lists';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { Card, Loading } from '../../components/card';
import { useNetworkChoice } from '../../components/network-legend';
import { ViewWithoutNetworks } from '../../components/no-networks';
import { useSelection } from '../../components/selection';
import { countText } from '../../model/names-text';
import { AddressGrid, AddressLegend } from './address-grid';
import { AddressStory } from './address-story';
import { FoundAddresses } from './found-addresses';
import '../../style/topology.css';
import '../../style/addresses.css';

const poll: Poll<Addresses> = {
  read: readAddresses,
  everyMs: (last) => 1_500 + (last?.holders.length ?? 0),
};

export default function AddressesView() {
  const { world } = useLive();
  const [address, setAddress] = useState<string>();
  const { network, choice } = useNetworkChoice(() => setAddress(undefined));
  const addresses = usePolled(network?.id, poll);
  const nameOf = (id: string) => world.endpoints.get(id)?.name ?? id;
  const isSearching = useSelection().words.length > 0;
  if (network === undefined) return <ViewWithoutNetworks title="Addresses" />;
  if (isSearching) return <FoundAddresses world={world} />;
  return (
    <div className="grid">
      <Card className="most" title="Addresses" note={`of network ${network.name}`}>
        {choice}
        {addresses === undefined && <Loading />}
        {addresses &&
          network.subnets?.map((subnet) => (
            <AddressGrid
              key={`${network.id} ${subnet.cidr}`}
              subnet={subnet}
              holdings={addresses.holders}
              nameOf={nameOf}
              onLook={setAddress}
            />
          ))}
        <AddressLegend />
        {addresses?.subnets.map(
          ({ cidr, pool }) =>
            pool && (
              <p key={cidr} className="soft">
                New containers can get {countText(pool.available)} addresses of {cidr}. In use:{' '}
                {heldText(pool.held)}.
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
