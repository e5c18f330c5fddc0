// The addresses that the search finds in all networks, and the details of the selected one.

import { useMemo, useState } from 'react';
import { cidr, contains, formatAddress, parseAddress, withoutPrefix } from '@skein/ip';
import { Card, Nothing } from '../../components/card';
import { useSelection } from '../../components/selection';
import { FoundTable, RowButton } from '../../components/table';
import { endpointTexts, search } from '../../model/search';
import { containerName, hostName, networkName, type World } from '../../model/world';
import { AddressStory } from './address-story';

interface Found {
  readonly address: string;
  readonly networkId: string;
  readonly holder?: string;
  readonly host?: string;
  readonly texts: string[];
}

export function FoundAddresses({ world }: { readonly world: World }) {
  const { words } = useSelection();
  const [chosen, setChosen] = useState<string>();
  const found = useMemo(() => findAddresses(world, words), [world, words]);
  const keyOf = ({ address, networkId }: Found): string => `${address} ${networkId}`;
  const shown = found.find((row) => keyOf(row) === chosen) ?? found[0];
  if (shown === undefined)
    return (
      <Card title="Addresses">
        <Nothing title="Nothing found">no network has such an address or endpoint</Nothing>
      </Card>
    );
  return (
    <div className="grid">
      <Card className="most" title="Addresses" note="in all networks">
        <FoundTable
          label="Addresses"
          isTall
          rows={found}
          keyOf={keyOf}
          textsOf={({ texts }) => texts}
          columns={[
            { title: 'Address', cell: ({ address }) => address },
            { title: 'Endpoint', cell: ({ holder }) => holder },
            { title: 'Network', cell: ({ networkId }) => networkName(world, networkId) },
            { title: 'Host', cell: ({ host }) => host },
          ]}
          buttons={(row) => (
            <RowButton verb="Show" subject={row.address} onClick={() => setChosen(keyOf(row))} />
          )}
        />
      </Card>
      <Card className="third found" title="Address details">
        <AddressStory address={shown.address} network={shown.networkId} revision={world.revision} />
      </Card>
    </div>
  );
}

function findAddresses(world: World, words: readonly string[]): readonly Found[] {
  const held = [...world.endpoints.values(), ...world.kept].flatMap((endpoint) =>
    endpoint.addresses.map((own): Found => {
      const texts = [...endpointTexts(world, { ...endpoint, addresses: [own] })];
      const place = { networkId: endpoint.networkId, host: hostName(world, endpoint.host) };
      return { address: withoutPrefix(own), holder: containerName(endpoint), ...place, texts };
    }),
  );
  const found = search(held, words, ({ texts }) => texts);
  const parsed = parseAddress(withoutPrefix(words.join(' ')));
  if (!parsed.ok) return found;
  // A whole address may be free, that of a service, or written in another way.
  const address = formatAddress(parsed.value);
  const exact = [...world.networks.values()]
    .filter(({ subnets = [] }) =>
      subnets.some((subnet) => contains(cidr(subnet.cidr), parsed.value)),
    )
    .map(({ id: networkId }): Found => {
      const holder = held.find((row) => row.address === address && row.networkId === networkId);
      return { ...holder, address, networkId, texts: [...words] };
    });
  return [...exact, ...found.filter((row) => row.address !== address)];
}
