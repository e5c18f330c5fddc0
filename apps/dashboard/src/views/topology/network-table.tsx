// The networks as a table, with their actions.

import { egressSentence } from '@skein/share';
import { useSource } from '../../gateway/live-context';
import { createNetwork, deleteNetwork } from '../../actions/network-actions';
import { byName, type World } from '../../model/world';
import { Permitted, useActions } from '../../parts/actions';
import { Card } from '../../parts/card';
import { NoNetworks } from '../../parts/no-networks';
import { Headings, Table } from '../../parts/table';

export function NetworkCard({ world }: { readonly world: World }) {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions();
  const networks = byName(world.networks.values());
  const counts = new Map<string, number>();
  for (const { networkId } of world.endpoints.values())
    counts.set(networkId, (counts.get(networkId) ?? 0) + 1);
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
        <Table label="Networks" isTall>
          <Headings
            columns={['Network', 'Subnets', ['VNI', 'number spare'], ['Endpoints', 'number']]}
            hasActions={mayChange}
          />
          <tbody>
            {networks.map((network) => (
              <tr key={network.id}>
                <th scope="row">{network.name}</th>
                <td className="mono">
                  {network.subnets?.map(({ cidr }) => cidr).join(', ') ?? '–'}
                  {Object.entries(network.egressRoutes ?? {}).map(([prefix, route]) => (
                    <div key={prefix}>
                      {prefix} {egressSentence(route)}
                    </div>
                  ))}
                </td>
                <td className="number spare">{network.vni ?? '–'}</td>
                <td className="number">{counts.get(network.id) ?? 0}</td>
                {mayChange ? (
                  <td className="number">
                    <button
                      className="plain"
                      onClick={() => open(deleteNetwork(client, world, network))}
                    >
                      Delete<span className="unseen"> network {network.name}</span>
                    </button>
                  </td>
                ) : null}
              </tr>
            ))}
          </tbody>
        </Table>
      )}
    </Card>
  );
}
