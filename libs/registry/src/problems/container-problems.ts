// The problems in what containers and their Compose files ask for, and do not get. Pure.

import { append, listed } from '@skein/basics';
import { inNetwork, ofNetwork, raise, type RaisedProblem, type Subject } from '@skein/problems';
import {
  allNamesOf,
  containerNameOf,
  dependenciesOf,
  dockerNetworkLabel,
  faultsOfLabels,
  formatPort,
  ignoredOptionWarnings,
  localPortsLabel,
  projectOf,
  runtimePortsLabel,
  runtimePortsOf,
  type PublishedPort,
  serviceNameOf,
  sharedHostnames,
} from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';
import { placementProblems } from './project-problems';
import { areApart, bearersOf, otherProject, placeOf } from './missing-names';
import { OutsideRules } from './outside-rules';

const maxNames = 10;

/** A container's service outlives it, so a mute holds through a redeploy. */
export function subjectOf(network: string, endpoint: EndpointEntry): Subject {
  const { host } = endpoint;
  const service = serviceNameOf(endpoint);
  const kind = service === undefined ? 'container' : 'service';
  return { ...inNetwork(network, kind, service ?? containerNameOf(endpoint)), hosts: [host] };
}

export function containerProblems(state: EntryState, network: NetworkEntry): RaisedProblem[] {
  const endpoints = [...state.endpointsOf(network.id).values()];
  const onUpHosts = endpoints.filter(({ host }) => state.host(host)?.state === 'up');
  const subject = ofNetwork(network.name);
  return [
    ...sharedHostnames(onUpHosts).map((values) => raise('hostname_twice', subject, values)),
    ...endpoints.flatMap((endpoint) => labelProblems(state, network, endpoint)),
    ...mappedPortProblems(state, network, endpoints),
    ...stoppedPortProblems(state, network, endpoints),
    ...placementProblems(state, network),
    ...onUpHosts
      .filter(({ unready, service }) => unready === 'paused' && service === undefined)
      .map((endpoint) => {
        const place = placeOf(state, endpoint);
        return raise('container_paused', subjectOf(network.name, endpoint), { place });
      }),
  ];
}

function labelProblems(
  state: EntryState,
  network: NetworkEntry,
  endpoint: EndpointEntry,
): RaisedProblem[] {
  const { labels, container, unready } = endpoint;
  if (!Object.keys(labels).some((key) => key.startsWith('skein.'))) return [];
  const subject = subjectOf(network.name, endpoint);
  const place = placeOf(state, endpoint);
  // Docker tells the labels of a container before its start, and its aliases only afterwards.
  const isNamed = container !== undefined || unready !== 'starting';
  const faults = faultsOfLabels(labels, isNamed ? allNamesOf(endpoint) : undefined);
  return [
    ...faults.map((fault) => raise('label_ignored.invalid', subject, { place, fault })),
    ...ignoredOptionWarnings(place, labels).map((warning) =>
      raise('option_ignored.container', subject, { warning }),
    ),
  ];
}

function mappedPortProblems(
  state: EntryState,
  network: NetworkEntry,
  endpoints: readonly EndpointEntry[],
): RaisedProblem[] {
  const mapping = endpoints.filter(
    ({ container, labels }) => container?.runtime === 'docker' && labels[runtimePortsLabel],
  );
  if (mapping.length === 0 || network.internal) return [];
  if (network.confined)
    return network.policy === 'deny' ? closedPortProblems(state, network, mapping) : [];
  // `policy_bypassed` names the command below, and the rules that it needs first.
  if (network.policy === 'deny') return [];
  const flags = network.outbound ? '--confined' : '--confined --outbound';
  const names = listed(mapping.map(containerNameOf), maxNames);
  return [raise('second_address', ofNetwork(network.name), { names, flags })];
}

/** Finds the services with `-p` that have only a stopped container left on a host. */
function stoppedPortProblems(
  state: EntryState,
  network: NetworkEntry,
  running: readonly EndpointEntry[],
): RaisedProblem[] {
  const keyOf = (endpoint: EndpointEntry): string => `${serviceNameOf(endpoint)} ${endpoint.host}`;
  const served = new Set(running.map(keyOf));
  const stopped = [...state.keptOf(network.id).values()].filter(
    (kept) =>
      kept.service !== undefined && kept.labels[runtimePortsLabel] && !served.has(keyOf(kept)),
  );
  return [...new Map(stopped.map((kept) => [keyOf(kept), kept])).values()].map((kept) =>
    raise('port_without_backend', subjectOf(network.name, kept), {
      ports: listed(runtimePortsOf(kept.labels).map(formatPort)),
      stopped: `. The container ${placeOf(state, kept)} is stopped`,
    }),
  );
}

function closedPortProblems(
  state: EntryState,
  network: NetworkEntry,
  mapping: readonly EndpointEntry[],
): RaisedProblem[] {
  const rules = new OutsideRules(state, network);
  return mapping.flatMap((endpoint) => {
    const local = endpoint.labels[localPortsLabel]?.split(',').map(Number) ?? [];
    return runtimePortsOf(endpoint.labels)
      .filter((mapped) => !rules.allowMapped(endpoint, mapped))
      .filter((mapped) => !mayEnterElsewhere(state, endpoint, mapped))
      .map((mapped) => {
        const from = local.includes(mapped.port) ? 'host' : 'outside';
        const values = rules.problemValues(endpoint, mapped, from);
        return raise('port_without_rule', subjectOf(network.name, endpoint), values);
      });
  });
}

/** The port arrives in the network that has the default route, which only its host knows. */
function mayEnterElsewhere(state: EntryState, own: EndpointEntry, port: PublishedPort): boolean {
  return [...state.networksOf(own.host)].some((id) => {
    const network = state.network(id);
    if (network === undefined || network.internal || id === own.networkId) return false;
    const endpoints = [...state.endpointsOf(id).values()];
    const other = endpoints.find(({ container }) => container?.id === own.container?.id);
    return (
      other &&
      (network.policy !== 'deny' || new OutsideRules(state, network).allowMapped(other, port))
    );
  });
}

/** Finds the services in `depends_on` that a project lacks, and another one on other hosts has. */
export function unmetDependencies(state: EntryState): RaisedProblem[] {
  const networks = state.networks().filter(({ labels }) => dockerNetworkLabel in labels);
  const byProject = new Map<string, EndpointEntry[]>();
  for (const { id } of networks.length > 1 ? networks : []) {
    for (const endpoint of [...state.endpointsOf(id).values(), ...state.keptOf(id).values()])
      append(byProject, projectOf(endpoint), endpoint);
  }
  return [...byProject.values()].flatMap((members) => {
    const services = new Set(members.map(({ service }) => service));
    const running = members.filter(({ id }) => state.endpoint(id) !== undefined);
    const oneOfEach = new Map(running.map((endpoint) => [endpoint.service, endpoint]));
    return [...oneOfEach.values()].flatMap((endpoint) =>
      dependenciesOf(endpoint)
        .filter((name) => !services.has(name))
        .flatMap((name) => splitProblem(state, endpoint, name, networks) ?? []),
    );
  });
}

/** The other project must have the dependent service too, or it is just another application. */
function splitProblem(
  state: EntryState,
  endpoint: EndpointEntry,
  dependency: string,
  networks: readonly NetworkEntry[],
): RaisedProblem | undefined {
  const own = state.network(endpoint.networkId);
  const [bearer] = networks
    .filter((other) => own !== undefined && areApart(state, own, other))
    .filter(({ id }) => bearersOf(state, id, endpoint.service ?? '').length > 0)
    .flatMap(({ id }) => bearersOf(state, id, dependency));
  if (own === undefined || bearer === undefined) return undefined;
  const need = `${placeOf(state, endpoint)} depends on ${dependency}, which its project lacks`;
  const values = { need, ...otherProject(state, bearer) };
  return raise('project_split', ofNetwork(own.name), values, { hosts: [endpoint.host] });
}
