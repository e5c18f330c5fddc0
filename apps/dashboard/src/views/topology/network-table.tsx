// The networks as a table, with their actions.

import { egressSentence } from '@skein/share';
import { useSource } from '../../gateway/live-context';
import { createNetwork, deleteNetwork } from '../../actions/network-actions';
import { byName, type Network, type World } from '../../model/world';
import { Permitted, useActions } from '../../components/actions';
import { Card } from '../../components/card';
import { NetworkProtection } from '../../components/network-protection';
import { NoNetworks } from '../../components/no-networks';
import { FoundTable, RowButton } from '../../components/table';

export function NetworkCard({ world }: { readonly world: World }) {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions();
  const networks = byName(world.networks.values());
  const members = Map.groupBy(world.endpoints.values(), ({ networkId }) => networkId);
  const deleteButton = (network: Network) => {
    const ask = () => open(deleteNetwork(client, world, network));
    return <RowButton verb="Delete" subject={`network ${network.name}`} onClick={ask} />;
  };
  return (
    <Card
      className="wide"
      title="Networks"
      end={
        <Permitted>
          <button className="plain" onClick={() => open(createNetwork(client))}>
            Create network
          </button>
        </Permitted>
      }
    >
      {dialog}
      {networks.length === 0 ? (
        <NoNetworks />
      ) : (
        <FoundTable
          label="Networks"
          isTall
          rows={networks}
          keyOf={({ id }) => id}
          textsOf={({ name, subnets = [] }) => [name, ...subnets.map(({ cidr }) => cidr)]}
          columns={[
            { title: 'Network', cell: ({ name }) => name },
            { title: 'Subnets', look: 'mono', cell: subnetsAndRoutes },
            { title: 'Policy', cell: (network) => <NetworkProtection network={network} /> },
            { title: 'VNI', look: 'number spare', cell: ({ vni }) => vni },
            { title: 'Endpoints', look: 'number', cell: ({ id }) => members.get(id)?.length ?? 0 },
          ]}
          buttons={mayChange && deleteButton}
        />
      )}
    </Card>
  );
}

const subnetsAndRoutes = ({ subnets, egressRoutes = {} }: Network) => (
  <>
    {subnets?.map(({ cidr }) => cidr).join(', ') ?? '–'}
    {Object.entries(egressRoutes).map(([prefix, route]) => (
      <div key={prefix}>
        {prefix} {egressSentence(route)}
      </div>
    ))}
  </>
);
