// The commands that `skein up` suggests. They work in this order without changes.

import { commandName } from '@skein/machine';
import type { LocalCluster } from '@skein/local-cluster';
import { Api } from '../client/api';

const network = 'web';

export async function nextCommands({ url, token, hosts }: LocalCluster): Promise<string[]> {
  const api = new Api({ url, token, source: 'the local cluster' });
  const networks = await api.list('/v1/networks', 'networks');
  return commandsFor(
    hosts,
    networks.map(({ name }) => name),
  ).map((command) => `${commandName()} ${command}`);
}

/** A cluster that ran before still has its networks, but no endpoints. */
export function commandsFor(hosts: readonly string[], networks: readonly string[]): string[] {
  const [first = '', second = first] = hosts;
  return [
    ...(networks.includes(network) ? [] : [`network create ${network}`]),
    `container add a --host ${first} --network ${network}`,
    `container add b --host ${second} --network ${network}`,
    'exec a ping -c 3 b',
  ];
}
