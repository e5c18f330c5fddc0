// The endpoints as a table, with their actions. Contains the same information as the graph.

import { attachEndpoint, detachEndpoint } from '../../actions/endpoint-actions';
import { useSource } from '../../gateway/live-context';
import { byName, containerName, faultOf, isSuspended, type World } from '../../model/world';
import { Permitted, useActions, type Actions } from '../../parts/actions';
import { Card, Nothing } from '../../parts/card';
import { FoundRows } from '../../parts/found-rows';
import { StateMark } from '../../parts/state-mark';
import { Headings, Table } from '../../parts/table';

export function EndpointCard(props: {
  readonly world: World;
  /** The selected network. */
  readonly focus: string | undefined;
  readonly onChoose: (endpointId: string) => void;
}) {
  const { world, focus, onChoose } = props;
  const { client } = useSource();
  const actions = useActions();
  return (
    <Card
      className="wide found"
      title="Endpoints"
      end={
        <Permitted>
          <button
            className="plain"
            disabled={world.networks.size === 0 || world.hosts.size === 0}
            onClick={() => actions.open(attachEndpoint(client, world, focus))}
          >
            Attach endpoint
          </button>
        </Permitted>
      }
    >
      {actions.dialog}
      <EndpointTable world={world} actions={actions} onChoose={onChoose} />
    </Card>
  );
}

function EndpointTable(props: {
  readonly world: World;
  readonly actions: Actions;
  readonly onChoose: (endpointId: string) => void;
}) {
  const { world, actions, onChoose } = props;
  const { client } = useSource();
  const all = byName(world.endpoints.values()).map((endpoint) => ({
    endpoint,
    network: world.networks.get(endpoint.networkId)?.name ?? endpoint.networkId,
    host: world.hosts.get(endpoint.host)?.name ?? endpoint.host,
  }));
  if (all.length === 0)
    return (
      <Nothing title="No endpoints">
        <code>skein attach</code> creates one
      </Nothing>
    );
  return (
    <FoundRows
      items={all}
      textsOf={({ endpoint, network, host }) => [
        endpoint.name,
        containerName(endpoint),
        endpoint.service ?? '',
        network,
        host,
        ...endpoint.addresses,
      ]}
    >
      {(shown) => (
        <Table label="Endpoints">
          <Headings columns={['Endpoint', 'Network', 'Host', 'Addresses', 'State']} hasActions />
          <tbody>
            {shown.map(({ endpoint, network, host }) => (
              <tr key={endpoint.id}>
                <th scope="row">{containerName(endpoint)}</th>
                <td>{network}</td>
                <td>{host}</td>
                <td className="mono">{endpoint.addresses.join(', ')}</td>
                <td>
                  {isSuspended(world, endpoint) ? (
                    <StateMark tone="bad">suspended</StateMark>
                  ) : faultOf(world, endpoint) !== undefined ? (
                    <span title={faultOf(world, endpoint)}>
                      <StateMark tone="bad">not programmed</StateMark>
                    </span>
                  ) : (
                    <StateMark tone="good">live</StateMark>
                  )}
                </td>
                <td className="number">
                  <button className="plain" onClick={() => onChoose(endpoint.id)}>
                    Select<span className="unseen"> {endpoint.name} to trace a path</span>
                  </button>{' '}
                  {actions.mayChange ? (
                    <button
                      className="plain"
                      onClick={() => actions.open(detachEndpoint(client, world, endpoint))}
                    >
                      Detach<span className="unseen"> {endpoint.name}</span>
                    </button>
                  ) : null}
                </td>
              </tr>
            ))}
          </tbody>
        </Table>
      )}
    </FoundRows>
  );
}
