// Finds the name and the labels of a container while the engine waits for the plugin, so that rules know it before its first packet. The
// call does not name the container, and the engine does not answer an inspection of it. But the network's object names its endpoints, and
// lists need no lock. Neither has the aliases.

import type { Description } from '@skein/agent';
import type { EngineApi } from './engine-api';
import { endpointNames } from './plugin-core';

export interface JoiningEndpoint {
  readonly NetworkID: string;
  readonly EndpointID: string;
}

/** An engine answers no request while it starts its own containers after a restart. */
const answerMs = 2_000;

export async function joiningContainer(
  api: Pick<EngineApi, 'containerNamesOn' | 'listed'>,
  { NetworkID, EndpointID }: JoiningEndpoint,
): Promise<Partial<Description>> {
  const name = (await api.containerNamesOn(NetworkID, answerMs)).get(EndpointID);
  if (name === undefined) throw new Error('the engine does not list the endpoint');
  const [container] = await api.listed({ name: [`^/${name.replaceAll('.', '\\.')}$`] }, answerMs);
  if (container === undefined) throw new Error(`the engine does not list the container ${name}`);
  const { names } = endpointNames({ name, labels: container.Labels });
  return { ...names, readiness: 'starting' };
}
