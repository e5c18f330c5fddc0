// A call of Podman 5 and later to its network plugin
// (https://github.com/containers/netavark/blob/main/plugin-API.md).

import {
  dockerNetworkLabel,
  goesWithLastUser,
  SkeinError,
  type EnrolledNetwork,
} from '@skein/contracts';
import * as z from 'zod';
import {
  declarationOf,
  networkNameOf,
  type Declaration,
} from '../containers/networks/declarations';
import { readOptions } from '../containers/networks/network-options';
import type { PublishedPort } from '../containers/published-ports';
import type { AttachedInterface, InterfaceSpec } from '../cni/container-interfaces';

const networkSchema = z.looseObject({
  name: z.string(),
  options: z.record(z.string(), z.string()).nullish(),
  ipam_options: z.record(z.string(), z.string()).nullish(),
  internal: z.boolean().nullish(),
  ipv6_enabled: z.boolean().nullish(),
  subnets: z
    .array(
      z.looseObject({
        subnet: z.string(),
        gateway: z.string().nullish(),
        lease_range: z.looseObject({}).nullish(),
      }),
    )
    .nullish(),
});
type Network = z.output<typeof networkSchema>;

/** Marks a network whose first container creates the Skein network. An option, since netavark 1 passes no labels with a container. */
const declaresOption = 'io.skein.declares';
const composeLabel = 'com.docker.compose.project';

/** The options of `podman network create`. Programs in Go write addresses in their canonical form, as Skein does. */
const newNetworkSchema = networkSchema.extend({
  network_interface: z.string().nullish(),
  network_dns_servers: z.array(z.string()).nullish(),
  routes: z.array(z.unknown()).nullish(),
  labels: z.record(z.string(), z.string()).nullish(),
});
type NewNetwork = z.output<typeof newNetworkSchema>;
type Find = (network: string) => Promise<EnrolledNetwork>;

const portsSchema = z.object({
  host_ip: z.string().optional(),
  host_port: z.int(),
  container_port: z.int(),
  /** One or several, with commas. */
  protocol: z.string(),
  /** The number of consecutive ports. */
  range: z.int().max(65_535).default(1),
});

const containerSchema = z.looseObject({
  container_id: z.string(),
  container_name: z.string(),
  port_mappings: z.array(portsSchema).nullish(),
  network: networkSchema,
  network_options: z.looseObject({
    aliases: z.array(z.string()).nullish(),
    interface_name: z.string(),
    options: z.record(z.string(), z.string()).nullish(),
    static_ips: z.array(z.string()).nullish(),
    static_mac: z.string().nullish(),
  }),
});

/** The network as Podman stores it. Its first container creates a Skein network that is missing. */
export async function createdNetwork(text: string, find: Find): Promise<object> {
  const network = parsed(newNetworkSchema, text);
  refuseUnsupported(network);
  // Podman would otherwise choose addresses itself, separately on each host.
  const stored = { ...network, ipam_options: { driver: 'none' } };
  if (await declares(network, find)) {
    const marked = { ...stored, options: { ...network.options, [declaresOption]: 'true' } };
    // Refuses wrong options now.
    declarationIn(marked);
    return marked;
  }
  if (network.internal || network.ipv6_enabled || network.subnets?.length) {
    refuseDifferent(network, await find(skeinNetworkOf(network)));
  }
  return stored;
}

/** Whether it describes a network, instead of naming one that `skein network create` makes. */
async function declares({ name, labels, options }: NewNetwork, find: Find): Promise<boolean> {
  const { network, ...others } = options ?? {};
  if (Object.keys(others).length > 0) return true;
  if (network !== undefined) return false;
  if (composeLabel in (labels ?? {})) return true;
  // A declaration is also right for a network that exists, so it is the choice without an answer.
  const existing = await find(name).catch(() => undefined);
  return existing === undefined || goesWithLastUser(existing);
}

export function skeinNetworkOf({ name, options }: Pick<Network, 'name' | 'options'>): string {
  const { network, net = network, [declaresOption]: isDeclared } = options ?? {};
  return net ?? (isDeclared === undefined ? name : networkNameOf(name));
}

/** Undefined if the network must exist already. As with Docker, it goes with its last user unless an option names it. */
function declarationIn(network: Network): Declaration | undefined {
  const { [declaresOption]: isDeclared, ...written } = network.options ?? {};
  const { network: named, net = named, ...given } = written;
  if (isDeclared === undefined) return undefined;
  const read = readOptions(given);
  if ('kind' in read) throw new SkeinError(read.code, read.message);
  const declaration = declarationOf(skeinNetworkOf(network), read.options, {
    internal: network.internal === true,
    subnets: (network.subnets ?? []).map(({ subnet, gateway }) => ({
      cidr: subnet,
      gateway: gateway ?? undefined,
    })),
    ...(network.ipv6_enabled === true && { isIpv4: !network.subnets?.length, isIpv6: true }),
  });
  if (net !== undefined) return declaration;
  return { ...declaration, labels: { ...declaration.labels, [dockerNetworkLabel]: network.name } };
}

/** The network that the container of this call needs, if its engine creates it. */
export function declarationOfCall(text: string): Declaration | undefined {
  return declarationIn(parsed(containerSchema, text).network);
}

/** The same for a rootless user, who can only use a network that root has created. */
export async function existingNetwork(text: string, find: Find): Promise<object> {
  const network = parsed(newNetworkSchema, text);
  const { network: named, net = named, ...others } = network.options ?? {};
  const found = await find(net ?? networkNameOf(network.name));
  refuseUnsupported(network);
  const [option] = Object.keys(others);
  if (option !== undefined) throw unsupported(`The option ${option}`, 'only root can set it');
  refuseDifferent(network, found);
  return { ...network, ipam_options: { driver: 'none' }, options: { network: found.name } };
}

function refuseUnsupported(network: NewNetwork): void {
  const { driver = '', ...ipamOptions } = network.ipam_options ?? {};
  const [ipamOption] = Object.keys(ipamOptions);
  const allocates = 'Skein allocates the addresses';
  if (ipamOption !== undefined) throw unsupported(`The IPAM option ${ipamOption}`, allocates);
  if (!['', 'none', 'host-local'].includes(driver)) {
    throw unsupported(`--ipam-driver ${driver}`, allocates);
  }
  const ranged = network.subnets?.find(({ lease_range }) => lease_range);
  if (ranged !== undefined) {
    const command = `skein network create ${skeinNetworkOf(network)} --subnet ${ranged.subnet} --range RANGE`;
    const problem = `leave it out. A new network gets its range with \`${command}\``;
    throw unsupported('--ip-range', problem);
  }
  if (network.routes?.length) {
    throw unsupported('--route', 'Skein adds routes only to the subnets of its network');
  }
  if (network.network_dns_servers?.length) {
    throw unsupported('--dns', "containers use Skein's resolver, which forwards other names");
  }
  if (network.network_interface) {
    throw unsupported('--interface-name', 'the network has no interface on the host');
  }
}

function refuseDifferent(asked: NewNetwork, { name, internal, subnets }: EnrolledNetwork): void {
  const differs = (fact: string, option: string): SkeinError =>
    new SkeinError('network_differs', `Network '${name}' ${fact}: leave out ${option}`);
  if (asked.internal && !internal) throw differs('is not internal', '--internal');
  if (asked.ipv6_enabled && !subnets.some(({ cidr }) => cidr.includes(':'))) {
    throw differs('has no IPv6 subnet', '--ipv6');
  }
  for (const { subnet, gateway } of asked.subnets ?? []) {
    const same = subnets.find(({ cidr }) => cidr === subnet);
    if (same === undefined) {
      throw differs(`has ${subnets.map(({ cidr }) => cidr).join(', ')}, not ${subnet}`, '--subnet');
    }
    if (gateway && gateway !== same.gateway) {
      throw differs(`has the gateway ${same.gateway}, not ${gateway}`, '--gateway');
    }
  }
}

function unsupported(option: string, reason: string): SkeinError {
  return new SkeinError('invalid_request', `${option} is not supported: ${reason}`);
}

/**
 * `isNew`: the container is to be attached. A detach is not refused for its options. A rootless
 * Podman serves the ports of `-p` itself.
 */
export function readContainer(
  text: string,
  netns: string,
  { isNew, isRootless }: { readonly isNew: boolean; readonly isRootless?: boolean },
): InterfaceSpec {
  const call = parsed(containerSchema, text);
  const { container_id, container_name, port_mappings, network, network_options } = call;
  const [option] = Object.keys(network_options.options ?? {});
  if (isNew && option !== undefined) {
    const problem = 'use only alias, ip, ip6, mac and interface_name';
    throw unsupported(`--network ${network.name}:${option}`, problem);
  }
  return {
    runtime: 'podman',
    configName: network.name,
    containerId: container_id,
    ifname: network_options.interface_name,
    netns,
    network: skeinNetworkOf(network),
    name: container_name,
    aliases: (network_options.aliases ?? []).filter((alias) => alias !== container_name),
    addresses: network_options.static_ips ?? [],
    mac: network_options.static_mac ?? undefined,
    ports: isRootless ? [] : (port_mappings ?? []).flatMap(portsOf),
  };
}

/** Returns the ranges of the host's ports in the options `-p` of a call. */
export function hostPortRanges(text: string): { first: number; count: number }[] {
  const mappings = parsed(containerSchema, text).port_mappings ?? [];
  return mappings.map(({ host_port: first, range: count }) => ({ first, count }));
}

function portsOf(ports: z.output<typeof portsSchema>): PublishedPort[] {
  return ports.protocol.split(',').flatMap((protocol) =>
    Array.from({ length: ports.range }, (_, at) => ({
      hostPort: ports.host_port + at,
      containerPort: ports.container_port + at,
      protocol,
      hostAddress: ports.host_ip,
    })),
  );
}

export function statusOf({ ifname }: InterfaceSpec, attached: AttachedInterface): object {
  const { addresses, gateways, mac, dns } = attached;
  const subnets = addresses.map((ipnet, at) => ({ ipnet, gateway: gateways[at] }));
  return {
    interfaces: { [ifname]: { mac_address: mac, subnets } },
    dns_server_ips: dns.nameservers,
    dns_search_domains: dns.search,
  };
}

function parsed<S extends z.ZodType>(schema: S, text: string): z.output<S> {
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    const message = `Podman's request is not valid: ${String(cause)}`;
    throw new SkeinError('invalid_request', message, { cause });
  }
}
