// Containers and networks in the forms of Docker's API, with the fields that proxies read. Pure.

import type { ShareNetwork } from '@skein/contracts';
import type { Attachment, Container } from './catalog';

/** Labels such as `traefik.docker.network` have the name that the container's own runtime uses. */
export function networkNameOf({ network, listing }: Attachment): string {
  return listing.network ?? engineNameOf(network);
}

export function engineNameOf({ engineName, name }: ShareNetwork): string {
  return engineName ?? name;
}

export function healthOf({ reason, hasHealthCheck }: Container): string | undefined {
  if (reason === 'starting') return reason;
  if (reason === 'unhealthy' || reason === 'check_failing') return 'unhealthy';
  return hasHealthCheck && reason === undefined ? 'healthy' : undefined;
}

const summaries = new WeakMap<Container, string>();

/** The JSON of an entry in `/containers/json`. Only for a container that can serve. */
export function summaryJson(container: Container): string {
  return summaries.getOrInsertComputed(container, () => JSON.stringify(summaryOf(container)));
}

function summaryOf(container: Container): object {
  const { id, name, image, createdAt, labels, ports, hasHealthCheck } = container;
  return {
    Id: id,
    Names: [`/${name}`],
    Image: image,
    Created: Math.floor(createdAt / 1_000),
    State: 'running',
    Status: hasHealthCheck ? 'Up (healthy)' : 'Up',
    Labels: labels,
    Ports: ports.map((text) => ({ PrivatePort: Number.parseInt(text), Type: text.split('/')[1] })),
    HostConfig: hostConfigOf(container),
    NetworkSettings: { Networks: networksOf(container) },
    Mounts: [],
  };
}

/** A proxy may inspect a container that was withdrawn just after the list. So one that cannot serve is not healthy, or does not run. */
export function inspectionOf(container: Container): object {
  const { id, name, image, createdAt, labels, ports, env, reason } = container;
  const health = healthOf(container);
  const isRunning = reason === undefined || health !== undefined;
  return {
    Id: id,
    Name: `/${name}`,
    Created: new Date(createdAt).toISOString(),
    State: {
      Status: isRunning ? 'running' : 'exited',
      Running: isRunning,
      ...(health !== undefined && { Health: { Status: health } }),
    },
    Config: {
      Image: image,
      Labels: labels,
      Env: env,
      ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    },
    HostConfig: hostConfigOf(container),
    NetworkSettings: {
      Ports: Object.fromEntries(ports.map((port) => [port, null])),
      Networks: networksOf(container),
    },
    Mounts: [],
  };
}

export function networkOf(network: ShareNetwork): object {
  const { id, internal, subnets } = network;
  return {
    Id: id,
    Name: engineNameOf(network),
    Driver: 'skein',
    Scope: 'local',
    Internal: internal,
    Ingress: false,
    EnableIPv6: subnets.some(({ cidr }) => cidr.includes(':')),
    IPAM: {
      Driver: 'skein',
      Config: subnets.map(({ cidr, gateway }) => ({ Subnet: cidr, Gateway: gateway })),
    },
    Labels: {},
  };
}

/** Clients take `host` and `container:…` as modes, so the mode is the id of a network and not its name. */
function hostConfigOf({ attachments: [first] }: Container): object {
  return { NetworkMode: first?.network.id };
}

/** nginx-proxy looks for a network by the name that its own container has for it. So each network is also listed under its common name. */
function networksOf({ attachments }: Container): object {
  return Object.fromEntries([
    ...attachments.map((each) => [engineNameOf(each.network), settingsOf(each)]),
    ...attachments.map((each) => [networkNameOf(each), settingsOf(each)]),
  ]);
}

function settingsOf({ network, endpoint }: Attachment): object {
  const addressOf = (isIpv6: boolean): string[] =>
    endpoint.addresses.find((text) => text.includes(':') === isIpv6)?.split('/') ?? [];
  const [ipv4 = '', ipv4Length = 0] = addressOf(false);
  const [ipv6 = '', ipv6Length = 0] = addressOf(true);
  return {
    NetworkID: network.id,
    EndpointID: endpoint.id,
    MacAddress: endpoint.mac,
    IPAddress: ipv4,
    IPPrefixLen: Number(ipv4Length),
    GlobalIPv6Address: ipv6,
    GlobalIPv6PrefixLen: Number(ipv6Length),
  };
}
