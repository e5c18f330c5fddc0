// The hosts with their endpoints: a graph where one is readable, and otherwise a list.

import { lazy, Suspense, useMemo, type ComponentProps } from 'react';
import { Loading } from '../../components/card';
import { HealthMark, StateMark } from '../../components/state-mark';
import { FoundTable } from '../../components/table';
import { useIsPhone } from '../../components/use-phone';
import { groupsOf } from '../../model/groups';
import { healthOf, healthOfAll } from '../../model/health';
import { namesText } from '../../model/names-text';
import { byName, type Endpoint, type Host, type World } from '../../model/world';

const TopologyGraph = lazy(() => import('./topology-graph'));

/** With more, the graph has only the selected network, or what the search has found. */
const mostDrawn = 1_500;

export function HostMap(props: ComponentProps<typeof TopologyGraph>) {
  const { world, focus, found } = props;
  const isPhone = useIsPhone();
  const drawn = useMemo(() => {
    if (world.endpoints.size <= mostDrawn) return world;
    const isWanted = ({ id, networkId }: Endpoint) => (found ? found.has(id) : networkId === focus);
    const some = [...world.endpoints].filter(([, endpoint]) => isWanted(endpoint));
    return some.length > 0 && some.length <= mostDrawn
      ? { ...world, endpoints: new Map(some) }
      : undefined;
  }, [world, focus, found]);
  if (isPhone || drawn === undefined)
    return (
      <>
        {!isPhone && (
          <p className="soft">Too many endpoints to draw: select a network, or search.</p>
        )}
        <HostList world={drawn ?? world} namesGroups={drawn !== undefined} />
      </>
    );
  return (
    <Suspense fallback={<Loading />}>
      <TopologyGraph {...props} world={drawn} />
    </Suspense>
  );
}

function HostList({
  world,
  namesGroups,
}: {
  readonly world: World;
  readonly namesGroups: boolean;
}) {
  const endpoints = useMemo(
    () => Map.groupBy(world.endpoints.values(), ({ host }) => host),
    [world],
  );
  const groups = Map.groupBy(namesGroups ? groupsOf(world) : [], ({ host }) => host);
  const namesOn = ({ id }: Host) => groups.get(id)?.map(({ name }) => name) ?? [];
  const healthOn = ({ id }: Host) =>
    healthOfAll(endpoints.get(id)?.map((one) => healthOf(world, one)) ?? []);
  return (
    <FoundTable
      label="Hosts and their endpoints"
      isTall
      rows={byName(world.hosts.values())}
      keyOf={({ id }) => id}
      textsOf={(host) => [host.name, ...namesOn(host)]}
      columns={[
        { title: 'Host', cell: ({ name }) => name },
        {
          title: 'State',
          cell: ({ state }) => (
            <StateMark tone={state === 'up' ? 'good' : 'bad'}>{state}</StateMark>
          ),
        },
        { title: 'Endpoints', cell: (host) => <HealthMark {...healthOn(host)} /> },
        ...(namesGroups
          ? [
              {
                title: 'Runs',
                look: 'wrapped',
                cell: (host: Host) => namesText(namesOn(host)) || undefined,
              },
            ]
          : []),
      ]}
    />
  );
}
