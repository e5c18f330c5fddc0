// Finds the name and the labels of a container while the engine waits for the plugin, so that a
// second copy does not start, and rules know it before its first packet. The call does not name the
// container, and the engine does not answer an inspection of it. But the network's object names its
// endpoints, and lists need no lock. Neither has the aliases.

import type { EndpointDescription } from '@skein/contracts';
import { projectLabel, projectOf } from '@skein/share';
import { endpointNames } from '../containers/container-names';
import type { ContainerSummary, EngineApi } from './engine-api';
import { driverName, type EngineNetwork, type Hold } from './plugin-core';

export interface JoiningEndpoint {
  readonly NetworkID: string;
  readonly EndpointID: string;
}

/** An engine answers no request while it starts its own containers after a restart. */
const answerMs = 2_000;

type Lists = Pick<EngineApi, 'containerNamesOn' | 'listed'>;

/** `knownName`: Docker 29 names the container when it requests an address. */
export async function joiningContainer(
  api: Lists & Pick<EngineApi, 'writtenLabelsOf'>,
  endpoint: JoiningEndpoint,
  knownName: string | undefined,
): Promise<EndpointDescription> {
  const { name, container } = await findJoining(api, endpoint, knownName);
  const { names } = endpointNames({ name, labels: await api.writtenLabelsOf(container) });
  return { ...names, readiness: 'starting' };
}

/**
 * Whether the container's default route belongs to another network: one of its own
 * Compose project that leads outside. Docker would choose by the alphabet. `gw_priority` wins.
 */
export async function isRoutedElsewhere(
  api: Lists & Pick<EngineApi, 'networks'>,
  endpoint: JoiningEndpoint,
  leadsOutside: (object: EngineNetwork) => boolean,
): Promise<boolean> {
  const idle = { label: [projectLabel], status: ['created', 'exited', 'restarting'] };
  const networksOf = ({ NetworkSettings }: ContainerSummary) => NetworkSettings?.Networks ?? [];
  // Most starts end here, after one short call.
  if ((await api.listed(idle, answerMs)).every((listed) => networksOf(listed).length < 2))
    return false;
  const [{ name, container }, objects] = await Promise.all([
    findJoining(api, endpoint),
    api.networks(),
  ]);
  const project = projectOf(endpointNames({ name, labels: container.Labels }).names);
  const attachments = networksOf(container);
  if (project === '' || attachments.some(({ GwPriority }) => GwPriority)) return false;
  const own = objects
    .filter((object) => attachments.some(({ network }) => network === object.name))
    .filter((object) => projectOf(object) === project);
  const isOwn = own.some(({ id }) => id === endpoint.NetworkID);
  return !isOwn && own.some(leadsOutside);
}

/** Returns the ranks of the container's Skein networks, by the engine's ids of their objects. */
export async function joiningRanks(
  api: Lists & Pick<EngineApi, 'networks'>,
  endpoint: JoiningEndpoint,
): Promise<Map<string, Hold['gatewayRank']>> {
  const attachments = (await findJoining(api, endpoint)).container.NetworkSettings?.Networks ?? [];
  const objects = await api.networks(driverName);
  return new Map(
    objects.flatMap(({ id, name }) => {
      const found = attachments.find(({ network }) => network === name || network === id);
      return found ? [[id, { priority: found.GwPriority ?? 0, network: name }]] : [];
    }),
  );
}

async function findJoining(
  api: Lists,
  { NetworkID, EndpointID }: JoiningEndpoint,
  knownName?: string,
): Promise<{ name: string; container: ContainerSummary }> {
  const name = knownName ?? (await api.containerNamesOn(NetworkID, answerMs)).get(EndpointID);
  if (name === undefined) throw new Error('the engine does not list the endpoint');
  const [container] = await api.listed({ name: [`^/${name.replaceAll('.', '\\.')}$`] }, answerMs);
  if (container === undefined) throw new Error(`the engine does not list the container ${name}`);
  return { name, container };
}
