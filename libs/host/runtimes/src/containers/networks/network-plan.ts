// Plans the changes of a runtime's networks. It should have one for each network that the host may
// attach to, under that network's name. The networks of users keep their names and settings. Pure.

import { goesWithLastUser, type EnrolledNetwork } from '@skein/contracts';

/** A network as its runtime has it. */
export interface RuntimeNetwork {
  readonly id: string;
  readonly name: string;
  readonly hasSkeinDriver: boolean;
  /** The name or the id of the Skein network that it stands for, if it tells that. */
  readonly reference: string | undefined;
  /**
   * `agent`: the agent keeps it as the Skein network is. `project`: the agent has made it in place
   * of a user's, and removes it with the Skein network.
   */
  readonly owner: 'agent' | 'project' | 'user';
  /** Containers may still need it, and the runtime would not refuse its removal. */
  readonly isNeeded?: boolean;
  /** Absent if the runtime keeps no copy of these. */
  readonly settings?: NetworkSettings;
}

export interface NetworkSettings {
  readonly subnets: readonly { readonly cidr: string }[];
  readonly labels: Readonly<Record<string, string>>;
  readonly internal: boolean;
}

type Wanted = Pick<EnrolledNetwork, 'id' | 'name' | 'labels'> & NetworkSettings;

export interface NetworkChange<Network = EnrolledNetwork> {
  /** It is removed first. If it has containers, that fails, and the whole change is skipped. */
  readonly remove?: RuntimeNetwork;
  readonly create?: Network;
  readonly reason: string;
}

/** The label of the networks that the agent keeps. `deploy/skein-cleanup` looks for it too. */
export const keptLabel = 'io.skein.kept';

export function planNetworks<Network extends Wanted>(
  enrolled: readonly Network[],
  found: readonly RuntimeNetwork[],
): NetworkChange<Network>[] {
  const changes: NetworkChange<Network>[] = [];
  const namesakes = Map.groupBy(found, ({ name }) => name);
  const byReference = new Map(
    enrolled.flatMap((network) => [network.id, network.name].map((key) => [key, network] as const)),
  );
  const takenNames = new Set<string>();
  for (const own of found) {
    const network = byReference.get(own.reference ?? '');
    const reason = reasonToRemove(own, network, namesakes.get(own.name) ?? []);
    if (reason !== undefined) changes.push({ remove: own, reason });
    else takenNames.add(own.name);
    if (reason === undefined && network !== undefined && isOutdated(own, network))
      changes.push({ remove: own, create: network, reason: 'the network has changed' });
  }
  const missing = enrolled.filter(
    (network) => !goesWithLastUser(network) && !takenNames.has(network.name),
  );
  return [...changes, ...missing.map((create) => ({ create, reason: 'it was missing' }))];
}

export function standsFor(
  { reference }: RuntimeNetwork,
  { id, name }: Pick<Wanted, 'id' | 'name'>,
): boolean {
  return reference === id || reference === name;
}

export function hasSettingsOf(settings: NetworkSettings, network: NetworkSettings): boolean {
  const hasSubnets =
    network.subnets.length === settings.subnets.length &&
    network.subnets.every(({ cidr }) => settings.subnets.some((subnet) => subnet.cidr === cidr));
  const hasLabels = Object.entries(network.labels).every(
    ([key, value]) => settings.labels[key] === value,
  );
  return hasSubnets && hasLabels && settings.internal === network.internal;
}

function reasonToRemove(
  own: RuntimeNetwork,
  network: Wanted | undefined,
  namesakes: readonly RuntimeNetwork[],
): string | undefined {
  if (own.owner === 'user') return undefined;
  // Two can have one name if they were created at the same time.
  const isPreferred = ({ owner, id, reference }: RuntimeNetwork): boolean =>
    owner === 'user' || (reference === own.reference && (owner === 'project' || id < own.id));
  if (own.owner === 'agent' && namesakes.some(isPreferred)) return 'duplicate name';
  // A network of a project may have taken the name of a deleted one.
  const isOfOther = own.owner === 'agent' && network && own.reference !== network.id;
  const isUnwanted = network === undefined || (isOfOther && goesWithLastUser(network));
  return isUnwanted && !own.isNeeded ? 'the host may no longer attach to the network' : undefined;
}

function isOutdated({ owner, settings }: RuntimeNetwork, network: Wanted): boolean {
  if (owner !== 'agent' || settings === undefined || goesWithLastUser(network)) return false;
  return !hasSettingsOf(settings, network);
}
