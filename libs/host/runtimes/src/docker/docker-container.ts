// Turns the answers of a Docker engine into the values of containers. Pure.

import { repeatedStartText } from '@skein/agent';
import type { IgnoredOption } from '@skein/share';
import { healthOf, identityOf, isRestartPolicy } from '../containers/container';
import type { Attachment, Container, ContainerState } from '../containers/container';
import type { FailedStart, ListedContainer } from '../containers/container';
import { causeOfCode } from '../containers/starts/start-plan';
import { nameOf, type ContainerSummary, type Inspection } from './engine-api';
import type { Hold, PluginState } from './plugin-core';

export interface DockerContainer extends Container {
  readonly inspection: Inspection;
}

/** The facts about a container that its inspection lacks. */
export interface Observed {
  readonly isStopping: boolean;
  readonly netns: string | undefined;
  /** Returns the options of `-p` that have no effect in the network of this endpoint. */
  readonly portFaultsIn: (hold: Hold) => IgnoredOption[];
}

type EngineAttachment = Inspection['NetworkSettings']['Networks'][number];

const agentWasAway = /plugin "skein" not found|\bskein\.sock\b|repeated a call with an empty body/;
/** Older engines give the owner's id, and newer ones its name. */
const ownerWasDown = /cannot join network.*container: (?:container )?(\S+)/;
/** The engine's error contains the plugin's, which begins with its code. */
const pluginCode = /\bremote: ([a-z_]+): /;

export function listedContainerOf(summary: ContainerSummary, state: PluginState): ListedContainer {
  const networks = summary.NetworkSettings?.Networks ?? [];
  return {
    id: summary.Id,
    ...identityOf(nameOf(summary), summary.Labels),
    state: stateOf(summary.State),
    attachments: networks.map((attachment) => attachmentOf(attachment, state)),
    namespaceOwner: summary.HostConfig.networkOwner,
  };
}

export function containerOf(
  inspection: Inspection,
  pluginState: PluginState,
  { isStopping, netns, portFaultsIn }: Observed,
): DockerContainer {
  const { State: state, Config: config, HostConfig: hostConfig } = inspection;
  const { Networks: networks, Ports: ports } = inspection.NetworkSettings;
  const isRunning = state.Running && state.Status !== 'restarting';
  const runningState = isStopping ? 'stopping' : state.Paused ? 'paused' : 'running';
  return {
    inspection,
    runtime: 'docker',
    id: inspection.Id,
    ...identityOf(inspection.Name.replace(/^\//, ''), config.Labels),
    state: isRunning ? runningState : stateOf(state.Status),
    attachments: networks.map((given) => {
      const hold = holdOf(given, pluginState);
      const ignoredOptions: IgnoredOption[] = [
        ...(given.IPAMConfig?.LinkLocalIPs?.length ? (['--link-local-ip'] as const) : []),
        ...(hold && !isInternal(given, hold, pluginState) ? portFaultsIn(hold) : []),
      ];
      const aliases = [...(given.Aliases ?? []), ...(given.DNSNames ?? [])];
      return { ...attachmentOf(given, pluginState), aliases, ignoredOptions };
    }),
    namespaceOwner: hostConfig.networkOwner,
    image: config.Image,
    createdAtMs: Math.max(0, Date.parse(inspection.Created) || 0),
    // A container whose first start has failed is still `created`.
    startedAtMs: state.Status === 'created' ? 0 : Math.max(1, Date.parse(state.StartedAt) || 0),
    health: healthOf(state.Health?.Status),
    hasRestartPolicy: isRestartPolicy(hostConfig.restartPolicy),
    failedStart: failedStartOf(state.Status, state.Error),
    pid: state.Pid,
    netns,
    hostname: config.Hostname,
    env: config.Env ?? [],
    mounts: inspection.Mounts,
    ports,
    exposedPorts: Object.keys(config.ExposedPorts ?? {}),
    nameServers: hostConfig.dns ?? [],
    dependencies: [],
  };
}

/** The engine keeps the error of a container's last start with the container. */
export function failedStartOf(status: string, error: string): FailedStart | undefined {
  if (error === '' || (status !== 'created' && status !== 'exited')) return undefined;
  if (error.includes(repeatedStartText)) return { cause: 'boot', error };
  if (agentWasAway.test(error)) return { cause: 'outage', error };
  const [, awaited] = ownerWasDown.exec(error) ?? [];
  if (awaited !== undefined && status === 'exited') return { cause: 'dependency', error, awaited };
  return { cause: causeOfCode(pluginCode.exec(error)?.[1] ?? ''), error };
}

export function holdOf({ EndpointID }: EngineAttachment, state: PluginState): Hold | undefined {
  return EndpointID === '' ? undefined : state.byEngineId(EndpointID);
}

export function isInternal(
  { NetworkID }: EngineAttachment,
  hold: Hold,
  { bindings }: PluginState,
): true | undefined {
  return (bindings.get(NetworkID) ?? hold).isInternal;
}

function stateOf(status: string): ContainerState {
  const isKnown =
    status === 'running' || status === 'paused' || status === 'created' || status === 'restarting';
  return isKnown ? status : 'stopped';
}

function attachmentOf(given: EngineAttachment, pluginState: PluginState): Attachment {
  const { network, NetworkID: objectId, IPAMConfig: asked } = given;
  const binding = pluginState.bindings.get(objectId);
  const hold = holdOf(given, pluginState);
  // The engine shows the id of a network only when the container has run there.
  if (hold === undefined)
    return { network, networkId: objectId ? (binding?.network ?? null) : undefined };
  const { id, network: networkId, mac, yieldsRoute } = hold;
  const hasOtherIpam = binding?.claims ?? hold.isClaimed;
  const isFixed = Boolean(asked?.IPv4Address || asked?.IPv6Address || hasOtherIpam);
  const defaultName = `ep-${id.slice(0, 8)}`;
  const endpoint = { id, networkId, mac, defaultName, traits: { isFixed, yieldsRoute } };
  return { network, networkId, endpoint };
}
