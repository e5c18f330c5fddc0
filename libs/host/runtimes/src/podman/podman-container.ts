// Turns the answers of Podman into the values of containers. Pure.

import { isContainerId } from '@skein/share';
import { healthOf, identityOf, isRestartPolicy } from '../containers/container';
import type { Attachment, Container, ContainerEndpoint } from '../containers/container';
import type { ContainerState, Labels, ListedContainer } from '../containers/container';
import type { ContainerSummary, Inspection } from './podman-api';

export interface PodmanContainer extends Container {
  readonly isStoppedByUser: boolean;
  /** Whether it has ended, and its restart policy asks for another start. */
  readonly isDueForRestart: boolean;
  readonly pod?: { readonly holderName: string; readonly members: readonly PodmanContainer[] };
  /** 0 if Podman runs no health check by itself. */
  readonly checkIntervalMs: number;
}

/** Gives the containers of a rootless user the ids, names and labels that the user may have. */
export interface Confinement {
  readonly user: string | undefined;
  /** Takes a name or an id. */
  name(given: string): string;
  labels(given: Labels): Labels;
  aliases(given: readonly string[], labels: Labels): readonly string[];
}

export const unconfined: Confinement = {
  user: undefined,
  name: (given) => given,
  labels: (given) => given,
  aliases: (given) => given,
};

/** The facts about a container that its summary or its inspection lacks. */
export interface Observed {
  readonly confinement: Confinement;
  readonly endpoints: readonly ContainerEndpoint[];
}

export interface InspectedFacts extends Observed {
  readonly pod: { readonly name: string; readonly members: readonly PodmanContainer[] } | undefined;
  /** Its networks in which Podman serves the names. */
  readonly withNameServer: readonly string[];
}

/** These bound what a rootless user can make the agent keep and show. */
const maxNetworks = 64;
const maxNetworkNameLength = 128;

const states: Readonly<Record<string, ContainerState>> = {
  configured: 'created',
  created: 'created',
  initialized: 'created',
  running: 'running',
  paused: 'paused',
  stopping: 'stopping',
};

/** `ownerId` is the container whose network namespace this one uses. */
export function listedContainerOf(
  summary: ContainerSummary,
  ownerId: string | undefined,
  { confinement, endpoints }: Observed,
): ListedContainer {
  const name = summary.IsInfra ? summary.PodName : (summary.Names[0] ?? summary.Id);
  // The list does not tell which endpoint is in which network.
  const networks = summary.Networks?.slice(0, maxNetworks) ?? [];
  return {
    id: confinement.name(summary.Id),
    ...identityOf(confinement.name(name), confinement.labels(summary.Labels)),
    state: stateOf(summary.State),
    attachments: [
      ...endpoints.map((endpoint) => ({ network: '', networkId: endpoint.networkId, endpoint })),
      ...networks.map((network) => ({ network, networkId: undefined })),
    ],
    namespaceOwner: ownerId && confinement.name(ownerId),
  };
}

/** Returns a container with the facts that the list has, and with empty values for the others. */
export function uninspectedOf(
  summary: ContainerSummary,
  ownerId: string | undefined,
  observed: Observed,
): PodmanContainer {
  return {
    ...listedContainerOf(summary, ownerId, observed),
    runtime: 'podman',
    user: observed.confinement.user,
    image: summary.Image,
    createdAtMs: 0,
    // The end of that second, so that a guest does not seem to have started before its owner.
    startedAtMs: summary.StartedAt > 0 ? summary.StartedAt * 1_000 + 999 : 0,
    health: healthOf(summary.Status),
    checkIntervalMs: 0,
    hasRestartPolicy: false,
    isStoppedByUser: false,
    isDueForRestart: false,
    failedStart: undefined,
    pid: summary.Pid,
    netns: undefined,
    hostname: undefined,
    env: [],
    mounts: [],
    ports: [],
    exposedPorts: Object.entries(summary.ExposedPorts ?? {}).flatMap(([port, protocols]) =>
      protocols.map((protocol) => `${port}/${protocol}`),
    ),
    nameServers: [],
    dependencies: [],
  };
}

export function containerOf(inspection: Inspection, facts: InspectedFacts): PodmanContainer {
  const { confinement, endpoints, pod } = facts;
  const { State: state, Config: config, HostConfig: hostConfig } = inspection;
  const { Ports: ports, published } = inspection.NetworkSettings;
  const { Hostname: hostname = '' } = config;
  const ownerId = namespaceOwnerOf(inspection);
  // Podman gives a pod the pod's name as its hostname.
  const isChosen = hostname !== '' && !isContainerId(hostname) && hostname !== pod?.name;
  return {
    runtime: 'podman',
    user: confinement.user,
    id: confinement.name(inspection.Id),
    ...identityOf(
      confinement.name(pod?.name ?? inspection.Name),
      confinement.labels(config.Labels),
    ),
    state: stateOf(state.Status),
    attachments: attachmentsOf(inspection, facts),
    namespaceOwner: ownerId && confinement.name(ownerId),
    image: config.Image,
    createdAtMs: Math.max(0, Date.parse(inspection.Created) || 0),
    startedAtMs: Math.max(0, Date.parse(state.StartedAt) || 0),
    health: healthOf(state.Health?.Status),
    checkIntervalMs: (config.Healthcheck?.Interval ?? 0) / 1e6,
    hasRestartPolicy: isRestartPolicy(hostConfig.RestartPolicy?.Name),
    // A shutdown also marks the containers with `always` as stopped by a user.
    isStoppedByUser: state.StoppedByUser && hostConfig.RestartPolicy?.Name !== 'always',
    isDueForRestart: isDueForRestart(inspection),
    failedStart: undefined,
    pid: state.Pid,
    netns: endpoints[0]?.calledNetns,
    hostname: isChosen ? confinement.name(hostname) : undefined,
    env: config.Env ?? [],
    mounts: inspection.Mounts,
    ports: published,
    exposedPorts: Object.keys({ ...ports, ...config.ExposedPorts }),
    nameServers: hostConfig.Dns ?? [],
    dependencies: (inspection.Dependencies ?? []).map((id) => confinement.name(id)),
    ...(pod && { pod: { holderName: confinement.name(inspection.Name), members: pod.members } }),
  };
}

function isDueForRestart({ State: state, HostConfig }: Inspection): boolean {
  const policy = HostConfig.RestartPolicy?.Name;
  if (stateOf(state.Status) !== 'stopped' || state.StoppedByUser) return false;
  return policy === 'on-failure' ? state.ExitCode !== 0 : isRestartPolicy(policy);
}

function namespaceOwnerOf({ HostConfig }: Inspection): string | undefined {
  return /^container:(.+)/.exec(HostConfig.NetworkMode)?.[1];
}

export function networksOf({ NetworkSettings }: Inspection) {
  return Object.entries(NetworkSettings.Networks ?? {}).slice(0, maxNetworks);
}

function stateOf(status: string): ContainerState {
  return Object.hasOwn(states, status) ? states[status]! : 'stopped';
}

/** The MAC address of an endpoint tells its network, once the container runs. */
function attachmentsOf(inspection: Inspection, facts: InspectedFacts): Attachment[] {
  const { confinement, endpoints, withNameServer } = facts;
  const named = networksOf(inspection).map(([network, { MacAddress, Aliases }]): Attachment => {
    const endpoint = endpoints.find(({ mac }) => mac === MacAddress);
    return {
      network: network.slice(0, maxNetworkNameLength),
      networkId: endpoint?.networkId,
      endpoint,
      aliases: Aliases ? confinement.aliases(Aliases, inspection.Config.Labels) : undefined,
      hasRivalNameServer: withNameServer.includes(network),
    };
  });
  // Two networks can show one MAC address, if the user has chosen it or lies.
  const isFirst = (attachment: Attachment): boolean =>
    named.find(({ endpoint }) => endpoint === attachment.endpoint) === attachment;
  const unnamed = endpoints.filter((own) => !named.some(({ endpoint }) => endpoint === own));
  return [
    ...named.filter((attachment) => attachment.endpoint === undefined || isFirst(attachment)),
    ...unnamed.map((endpoint) => ({ network: '', networkId: endpoint.networkId, endpoint })),
  ];
}
