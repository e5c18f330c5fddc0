// An engine's network objects, and the one that the agent creates for a network. Pure.

import type { EngineSubnet, WantedNetwork } from '../../containers/networks/declarations';
import { keptLabel } from '../../containers/networks/network-plan';
import { isVersion6, referenceIn } from './networks';
import type { NetworkObject } from './object-body';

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

/** Body of the same request for a network of the whole swarm. The engine refuses options that its template has. */
export interface SwarmObject {
  readonly Name: string;
  readonly CheckDuplicate: true;
  readonly Driver: string;
  readonly Scope: 'swarm';
  readonly Internal: boolean;
  readonly ConfigFrom: { readonly Network: string };
}

/** Name of the driver in the engine, which takes it from the file name of the plugin's socket. */
export const driverName = 'skein';
/** Label of an object that has replaced a placeholder. Compose 1 warns of labels that it did not set, unless they begin like this. */
export const networkIdLabel = 'com.docker.network.driver.skein.id';

export function isKept({ labels }: EngineNetwork): boolean {
  return labels[keptLabel] !== undefined;
}

/** The network that an object's label or options name, if any. */
export function namedNetwork({ options, labels }: EngineNetwork): string | undefined {
  return labels[networkIdLabel] ?? referenceIn(options);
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
