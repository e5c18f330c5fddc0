// The ports that a container asks its runtime to publish, as a label of its endpoints.

import { localPortsLabel, rootlessPortsLabel, runtimePortsLabel } from '@skein/share';
import * as z from 'zod';

export interface PublishedPort {
  readonly hostPort: number;
  readonly containerPort: number;
  readonly protocol: string;
  /** Absent or empty: all addresses of the host. */
  readonly hostAddress?: string | undefined;
}

/** An inspection has the host's ports by those of the container, such as `80/tcp`. */
export const inspectedPortsSchema = z
  .record(
    z.string(),
    z.array(z.object({ HostIp: z.string().optional(), HostPort: z.string() })).nullable(),
  )
  .nullish()
  .transform((given): PublishedPort[] =>
    Object.entries(given ?? {}).flatMap(([inside, bindings]) => {
      const [port, protocol = 'tcp'] = inside.split('/');
      return (bindings ?? []).map(({ HostIp, HostPort }) => ({
        hostAddress: HostIp,
        hostPort: Number(HostPort),
        containerPort: Number(port),
        protocol,
      }));
    }),
  );

/** A label has up to 1,024 characters, and a port takes up to 17. */
const maxPorts = 60;

/** For example `53:53/udp,8080:80/tcp`. A list that is too long ends with `...`. No label if there are no ports. */
export function portLabels(ports: readonly PublishedPort[], user?: string): Record<string, string> {
  const texts = ports
    .toSorted((one, other) => one.hostPort - other.hostPort)
    .map(({ hostPort, containerPort, protocol }) => `${hostPort}:${containerPort}/${protocol}`);
  // Runtimes list a port once for each address of the host.
  const unique = [...new Set(texts)];
  if (unique.length === 0) return {};
  const shown = unique.length > maxPorts ? [...unique.slice(0, maxPorts), '...'] : unique;
  if (user !== undefined) return { [rootlessPortsLabel]: shown.join(',').toLowerCase() };
  const open = ports.filter(({ hostAddress = '' }) => !/^(127\.|::1$)/.test(hostAddress));
  const local = ports.filter((one) => open.every(({ hostPort }) => hostPort !== one.hostPort));
  const numbers = [...new Set(local.map(({ hostPort }) => hostPort))].slice(0, maxPorts).join();
  return {
    [runtimePortsLabel]: shown.join(',').toLowerCase(),
    ...(numbers && { [localPortsLabel]: numbers }),
  };
}
