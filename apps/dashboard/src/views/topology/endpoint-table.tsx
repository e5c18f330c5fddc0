// The endpoints as a table, with their actions. Contains the same information as the graph.

import { attachEndpoint, detachEndpoint } from '../../actions/endpoint-actions';
import { useSource } from '../../gateway/live-context';
import { healthOf } from '../../model/health';
import { endpointTexts } from '../../model/search';
import { containerName, hostName, networkName, type Endpoint, type World } from '../../model/world';
import { Permitted, useActions } from '../../components/actions';
import { Card, Nothing } from '../../components/card';
import { HealthMark } from '../../components/state-mark';
import { FoundTable, RowButton } from '../../components/table';

export function EndpointCard(props: {
  readonly world: World;
  /** Sorted by name. */
  readonly endpoints: readonly Endpoint[];
  /** The selected network. */
  readonly focus: string | undefined;
  readonly onChoose: (endpointId: string) => void;
}) {
  const { world, endpoints, focus, onChoose } = props;
  const { client } = useSource();
  const actions = useActions();
  const networkOf = ({ networkId }: Endpoint) => networkName(world, networkId);
  const hostOf = ({ host }: Endpoint) => hostName(world, host);
  const buttons = (endpoint: Endpoint) => {
    const { id, name } = endpoint;
    const detach = () => actions.open(detachEndpoint(client, world, endpoint));
    return (
      <>
        <RowButton verb="Select" subject={`${name} to trace a path`} onClick={() => onChoose(id)} />{' '}
        {actions.mayChange && <RowButton verb="Detach" subject={name} onClick={detach} />}
      </>
    );
  };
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
      {endpoints.length === 0 ? (
        <Nothing title="No endpoints">
          <code>skein attach</code> creates one
        </Nothing>
      ) : (
        <FoundTable
          label="Endpoints"
          rows={endpoints}
          keyOf={({ id }) => id}
          textsOf={(endpoint) => endpointTexts(world, endpoint)}
          columns={[
            { title: 'Endpoint', cell: containerName },
            { title: 'Network', cell: networkOf },
            { title: 'Host', cell: hostOf },
            { title: 'Addresses', look: 'mono', cell: ({ addresses }) => addresses.join(', ') },
            { title: 'State', cell: (endpoint) => <HealthMark {...healthOf(world, endpoint)} /> },
          ]}
          buttons={buttons}
        />
      )}
    </Card>
  );
}
