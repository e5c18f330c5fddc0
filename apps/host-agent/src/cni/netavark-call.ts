// A call of Podman 5 and later to its network plugin
// (https://github.com/containers/netavark/blob/main/plugin-API.md).

import { SkeinError } from '@skein/contracts';
import * as z from 'zod';
import type { PublishedPort } from '../runtimes/published-ports';
import type { AttachedInterface, InterfaceSpec } from './container-interfaces';

const networkSchema = z.looseObject({
  name: z.string(),
  options: z.record(z.string(), z.string()).nullish(),
  ipam_options: z.record(z.string(), z.string()).nullish(),
});

const portsSchema = z.object({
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
    static_ips: z.array(z.string()).nullish(),
    static_mac: z.string().nullish(),
  }),
});

/** The network as Podman stores it. Without this option Podman would choose addresses itself, on each host anew. */
export function createdNetwork(text: string): object {
  const network = parsed(networkSchema, text);
  return { ...network, ipam_options: { ...network.ipam_options, driver: 'none' } };
}

export function readContainer(text: string, netns: string): InterfaceSpec {
  const { container_id, container_name, port_mappings, network, network_options } = parsed(
    containerSchema,
    text,
  );
  return {
    runtime: 'podman',
    configName: network.name,
    containerId: container_id,
    ifname: network_options.interface_name,
    netns,
    network: network.options?.['network'] ?? network.name,
    name: container_name,
    aliases: (network_options.aliases ?? []).filter((alias) => alias !== container_name),
    addresses: network_options.static_ips ?? [],
    mac: network_options.static_mac ?? undefined,
    ports: (port_mappings ?? []).flatMap(portsOf),
  };
}

function portsOf(ports: z.output<typeof portsSchema>): PublishedPort[] {
  return ports.protocol.split(',').flatMap((protocol) =>
    Array.from({ length: ports.range }, (_, at) => ({
      hostPort: ports.host_port + at,
      containerPort: ports.container_port + at,
      protocol,
    })),
  );
}

export function statusOf({ ifname }: InterfaceSpec, attached: AttachedInterface): object {
  const { addresses, gateways, mac, nameserver } = attached;
  const subnets = addresses.map((ipnet, at) => ({ ipnet, gateway: gateways[at] }));
  return {
    interfaces: { [ifname]: { mac_address: mac, subnets } },
    dns_server_ips: [nameserver],
    dns_search_domains: [],
  };
}

function parsed<S extends z.ZodType>(schema: S, text: string): z.output<S> {
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    throw new SkeinError('invalid_request', `Podman's request is not valid: ${String(cause)}`, {
      cause,
    });
  }
}
