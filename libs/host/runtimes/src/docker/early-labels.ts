// Finds the name and the labels of a container while the engine waits for the plugin, so that rules know it before its first packet. The
// call does not name the container, and the engine does not answer an inspection of it. But the network's object names its endpoints, and
// lists need no lock. Neither has the aliases.

import type { Description } from '@skein/agent';
import type { ContainerSummary, EngineApi } from './engine-api';
import { driverName, endpointNames, type Hold } from './plugin-core';

export interface JoiningEndpoint {
  readonly NetworkID: string;
  readonly EndpointID: string;
}

/** An engine answers no request while it starts its own containers after a restart. */
const answerMs = 2_000;

type Lists = Pick<EngineApi, 'containerNamesOn' | 'listed'>;

export async function joiningContainer(
  api: Lists,
  endpoint: JoiningEndpoint,
): Promise<Partial<Description>> {
  const { name, container } = await findJoining(api, endpoint);
  const { names } = endpointNames({ name, labels: container.Labels });
  return { ...names, readiness: 'starting' };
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
): Promise<{ name: string; container: ContainerSummary }> {
  const name = (await api.containerNamesOn(NetworkID, answerMs)).get(EndpointID);
  if (name === undefined) throw new Error('the engine does not list the endpoint');
  const [container] = await api.listed({ name: [`^/${name.replaceAll('.', '\\.')}$`] }, answerMs);
  if (container === undefined) throw new Error(`the engine does not list the container ${name}`);
  return { name, container };
}
