// A declaration is a network that a user has described to a runtime, as Compose does. Pure.

import { crc32 } from '@skein/basics';
import {
  newNetworkNameSchema,
  type declareNetworkContract,
  type RequestOf,
} from '@skein/contracts';
import { formatAddress, parseAddress, withoutPrefix } from '@skein/ip';
import type { HostOptions } from '@skein/share';
import type { NetworkOptions } from './network-options';

export type Declaration = RequestOf<typeof declareNetworkContract>['network'];

/** A network of the share, or one that this host may attach to. */
export interface KnownNetwork extends Readonly<HostOptions> {
  readonly id: string;
  readonly name: string;
  readonly subnets: readonly {
    readonly cidr: string;
    readonly gateway: string;
    readonly reserved: Readonly<Record<string, string>>;
  }[];
  readonly internal: boolean;
}

export interface WantedNetwork extends KnownNetwork {
  readonly labels: Readonly<Record<string, string>>;
}

export interface EngineSubnet {
  readonly cidr: string;
  readonly gateway?: string | undefined;
  /** `--ip-range`. */
  readonly range?: string | undefined;
  /** `--aux-address`. */
  readonly reserved?: Readonly<Record<string, string>>;
}

const longestName = 63;

/** What the runtime's own settings say of a network. */
interface Settings {
  readonly internal: boolean;
  readonly subnets: readonly EngineSubnet[];
  readonly isIpv4?: boolean;
  readonly isIpv6?: boolean;
}

export function declarationOf(name: string, given: NetworkOptions, engine: Settings): Declaration {
  const { subnet, range, gateway, reserve, label, internal = false, ...others } = given;
  const { ipv4 = engine.isIpv4, ipv6 = engine.isIpv6, ...rest } = others;
  const subnets =
    subnet?.map((cidr, index) =>
      index === 0 ? { cidr, range, gateway, reserved: reserve } : { cidr },
    ) ?? engine.subnets.map(subnetSpecOf);
  const families = (['ipv4', 'ipv6'] as const).filter((family) => ({ ipv4, ipv6 })[family]);
  return {
    ...rest,
    name,
    internal: internal || engine.internal,
    ...(subnets.length > 0 && { subnets }),
    ...(families.length > 0 && { families }),
    ...(label !== undefined && { labels: label }),
  };
}

/** `shop_default` becomes `shop-default`. */
export function networkNameOf(objectName: string): string {
  const words = objectName.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const name = words.join('-');
  if (newNetworkNameSchema.safeParse(name).success) return name;
  const checksum = crc32(new TextEncoder().encode(objectName)).toString(16).padStart(8, '0');
  return `${name.slice(0, longestName - checksum.length - 1) || 'net'}-${checksum}`;
}

/** The address in canonical form, without prefix length. Undefined if it is invalid. */
export function validAddress(text: string): string | undefined {
  const parsed = parseAddress(withoutPrefix(text));
  return parsed.ok ? formatAddress(parsed.value) : undefined;
}

function subnetSpecOf({ cidr: text, gateway: given = '', reserved: aux = {} }: EngineSubnet) {
  const gateway = validAddress(given);
  const reserved = Object.entries(aux).flatMap(([name, address]) => {
    const plain = validAddress(address);
    return plain === undefined ? [] : [[name.toLowerCase().replaceAll('_', '-'), plain] as const];
  });
  return {
    cidr: text,
    ...(gateway === undefined ? {} : { gateway }),
    ...(reserved.length === 0 ? {} : { reserved: Object.fromEntries(reserved) }),
  };
}
