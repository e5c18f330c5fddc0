// Plans the changes of an engine's network objects. There should be one for each network that the host may attach to, with the network's
// name. Objects that users created keep their names and settings. Pure.

import { goesWithLastUser } from '@skein/contracts';
import { isVersion6, referenceIn, type KnownNetwork } from './networks';
import type { NetworkObject } from './object-body';

export interface EngineSubnet {
  readonly cidr: string;
  readonly gateway?: string | undefined;
  /** `--ip-range`. */
  readonly range?: string | undefined;
  /** `--aux-address`. */
  readonly reserved?: Readonly<Record<string, string>>;
}

/** A network object as the engine lists it. */
export interface EngineNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  readonly addressDriver: string;
  readonly addressOptions?: Readonly<Record<string, string>>;
  readonly internal: boolean;
  readonly subnets: readonly EngineSubnet[];
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** Only a template for other objects. */
  readonly configOnly?: boolean;
  /** Name of its template; absent if it has none. */
  readonly configFrom?: string;
}

export interface WantedNetwork extends KnownNetwork {
  readonly labels: Readonly<Record<string, string>>;
}

/** Body of the same request for a network of the whole swarm. The engine refuses options that its template has. */
export interface SwarmObject {
  readonly Name: string;
  readonly CheckDuplicate: true;
  readonly Driver: string;
  readonly Scope: 'swarm';
  readonly Internal: boolean;
  readonly ConfigFrom: { readonly Network: string };
}

export interface ObjectChange {
  /** Id of an object to remove first. If it has containers, this fails, and the whole change is skipped. */
  readonly remove?: string;
  readonly create?: NetworkObject | SwarmObject;
  readonly reason: string;
}

/** Name of the driver in the engine, which takes it from the file name of the plugin's socket. */
export const driverName = 'skein';
/** Label of the objects that the agent manages. */
export const keptLabel = 'io.skein.kept';
/** Label of an object that has replaced a placeholder. Compose 1 warns of labels that it did not set, unless they begin like this. */
export const networkIdLabel = 'com.docker.network.driver.skein.id';

export function planObjects(
  wanted: readonly WantedNetwork[],
  found: readonly EngineNetwork[],
): ObjectChange[] {
  const changes: ObjectChange[] = [];
  const ours = found.filter((object) => object.driver === driverName);
  for (const network of wanted.filter((each) => !goesWithLastUser(each))) {
    const objects = ours.filter((object) => standsFor(object, network));
    const create = objectOf(network);
    const named = objects.filter(({ name }) => name === network.name);
    if (named.length === 0) changes.push({ create, reason: 'object missing' });
    const surplus = surplusOf(named);
    for (const object of surplus) changes.push({ remove: object.id, reason: 'duplicate name' });
    for (const object of objects.filter((each) => !surplus.includes(each))) {
      if (isKept(object) && !isAsWanted(object, network)) {
        changes.push({ remove: object.id, create, reason: 'the network has changed' });
      }
    }
  }
  for (const object of ours) {
    const isOurs = isKept(object) || networkIdLabel in object.labels;
    if (!isOurs || wanted.some((network) => standsFor(object, network))) continue;
    changes.push({
      remove: object.id,
      reason: 'the host may no longer attach to the network',
    });
  }
  return changes;
}

/** Two objects with the same name can exist if they were created at the same time. The agent then removes its own. */
function surplusOf(named: readonly EngineNetwork[]): readonly EngineNetwork[] {
  const ours = named.filter(isKept).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return ours.length < named.length ? ours : ours.slice(1);
}

export function isKept({ labels }: EngineNetwork): boolean {
  return labels[keptLabel] !== undefined;
}

/** The network that an object's label or options name, if any. */
export function namedNetwork({ options, labels }: EngineNetwork): string | undefined {
  return labels[networkIdLabel] ?? referenceIn(options);
}

function standsFor(object: EngineNetwork, { id, name }: WantedNetwork): boolean {
  const named = namedNetwork(object);
  return named === id || named === name;
}

export function isAsWanted(object: EngineNetwork, network: WantedNetwork): boolean {
  const subnets = network.subnets.map(({ cidr }) => cidr);
  const sameSubnets =
    subnets.length === object.subnets.length &&
    subnets.every((subnet) => object.subnets.some(({ cidr }) => cidr === subnet));
  const sameLabels = Object.entries(network.labels).every(
    ([key, value]) => object.labels[key] === value,
  );
  return sameSubnets && sameLabels && object.internal === network.internal;
}

export function objectOf(network: WantedNetwork): NetworkObject {
  const { id, name, internal, subnets, labels } = network;
  return {
    Name: name,
    CheckDuplicate: true,
    Driver: driverName,
    Internal: internal,
    EnableIPv4: !subnets.every(isVersion6),
    EnableIPv6: subnets.some(isVersion6),
    Options: { net: id },
    Labels: { ...labels, [keptLabel]: id },
    IPAM: {
      Driver: driverName,
      Options: { net: id },
      Config: subnets.map(({ cidr, gateway }) => ({ Subnet: cidr, Gateway: gateway })),
    },
  };
}
