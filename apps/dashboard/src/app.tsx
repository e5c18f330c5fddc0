// The page: asks for a token if it has none, then shows the view that the URL names.

import { lazy, Suspense, useCallback, useEffect, useState, type ComponentType } from 'react';
import { GatewayClient } from '@skein/gateway-client';
import { Frame, type ViewEntry } from './frame';
import { Live } from './gateway/live';
import { SourceContext, useLive, type Source } from './gateway/live-context';
import { Loading } from './components/card';
import { ErrorBoundary } from './components/error-boundary';
import {
  AddressesIcon,
  FlowsIcon,
  HostsIcon,
  ProjectsIcon,
  RaftIcon,
  ServicesIcon,
  TimelineIcon,
  TopologyIcon,
} from './components/icons';
import { followHash, usePlace } from './components/place';
import { WithoutData } from './components/without-data';
import { SignIn } from './session/sign-in';
import { forgetToken, keepToken, loadToken, tokenFault } from './session/token';

interface View extends ViewEntry {
  readonly Component: ComponentType;
  /** A token for some networks cannot read what it shows. */
  readonly isOfCluster?: true;
}

const views: readonly View[] = [
  {
    path: 'projects',
    title: 'Projects',
    searchHint: 'Project, service or host',
    Icon: ProjectsIcon,
    Component: lazy(() => import('./views/projects/projects-view')),
  },
  {
    path: 'topology',
    title: 'Topology',
    searchHint: 'Name, service, address, network or host',
    Icon: TopologyIcon,
    Component: lazy(() => import('./views/topology/topology-view')),
  },
  {
    path: 'services',
    title: 'Services',
    searchHint: 'Service, device, address or port',
    Icon: ServicesIcon,
    Component: lazy(() => import('./views/services/services-view')),
  },
  {
    path: 'flows',
    title: 'Flows',
    searchHint: 'Name, port, rule or verdict',
    Icon: FlowsIcon,
    Component: lazy(() => import('./views/flows/flows-view')),
  },
  {
    path: 'raft',
    title: 'Raft',
    searchHint: 'Manager or role',
    Icon: RaftIcon,
    isOfCluster: true,
    Component: lazy(() => import('./views/raft/raft-view')),
  },
  {
    path: 'addresses',
    title: 'Addresses',
    searchHint: 'Address, or the name of its holder',
    Icon: AddressesIcon,
    Component: lazy(() => import('./views/addresses/addresses-view')),
  },
  {
    path: 'hosts',
    title: 'Hosts',
    searchHint: 'Host, address or state',
    Icon: HostsIcon,
    isOfCluster: true,
    Component: lazy(() => import('./views/hosts/hosts-view')),
  },
  {
    path: 'timeline',
    title: 'Timeline',
    searchHint: 'Event, name, network or author',
    Icon: TimelineIcon,
    Component: lazy(() => import('./views/timeline/timeline-view')),
  },
];

export function App() {
  const [token, setToken] = useState(loadToken);
  const [refusal, setRefusal] = useState<string>();
  const [source, setSource] = useState<Source>();
  const fault = token === undefined ? undefined : tokenFault(token);

  useEffect(() => {
    if (token === undefined || fault !== undefined) return undefined;
    const client = new GatewayClient({ url: window.location.origin, token, name: 'page' });
    const live = new Live(client);
    setSource({ client, live });
    live.start();
    return () => live.close();
  }, [token, fault]);

  // A link with a token may be opened in a tab that shows the page already.
  useEffect(
    () =>
      followHash(() => {
        const next = loadToken();
        if (next === token) return;
        setRefusal(undefined);
        setSource(undefined);
        setToken(next);
      }),
    [token],
  );

  const enter = useCallback((given: string) => {
    keepToken(given);
    setRefusal(undefined);
    setToken(given);
  }, []);
  const leave = useCallback((why?: string) => {
    forgetToken();
    setRefusal(why);
    setToken(undefined);
    setSource(undefined);
  }, []);

  if (token === undefined || fault !== undefined)
    return <SignIn problem={fault ?? refusal} onEnter={enter} />;
  if (source === undefined) return null;
  return (
    <SourceContext value={source}>
      <Shown onLeave={leave} />
    </SourceContext>
  );
}

function Shown({ onLeave }: { readonly onLeave: (why?: string) => void }) {
  const { isLoaded, ownNetworks, world, raft } = useLive();
  const shown = views.filter(({ isOfCluster }) => !isOfCluster || ownNetworks === undefined);
  const [firstPath, setFirstPath] = useState<string>();
  if (isLoaded && firstPath === undefined)
    setFirstPath(world.endpoints.values().some(({ project }) => project) ? 'projects' : 'topology');
  const named = (path: string | undefined) => shown.find((view) => view.path === path);
  const view = named(usePlace().path) ?? named(firstPath ?? 'topology')!;
  // The managers may answer while the services that list the hosts and networks do not.
  const hasData = view.path === 'raft' ? raft.seenAt > 0 : isLoaded;
  return (
    <Frame views={shown} view={view} onLeave={onLeave}>
      <ErrorBoundary key={view.path}>
        <Suspense fallback={<Loading />}>{hasData ? <view.Component /> : <WithoutData />}</Suspense>
      </ErrorBoundary>
    </Frame>
  );
}
