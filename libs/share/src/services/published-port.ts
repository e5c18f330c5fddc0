// A port of the hosts that leads to a service.

import * as z from 'zod';
import { portSchema } from './service-options';

/** What a host that accepts the port needs to know. */
export const sharedPortSchema = z.object({
  protocol: z.enum(['tcp', 'udp']),
  /** The host's address, in canonical form. `0.0.0.0` and `::`: all of that family. Absent: all of both families. */
  address: z.string().min(2).max(45).optional(),
  port: portSchema,
  targetPort: portSchema,
  /** The length of a range that starts at `port` and at `targetPort`. Absent: one port. */
  count: z.int().min(2).max(65_535).optional(),
});
export type SharedPort = z.output<typeof sharedPortSchema>;

export const publishedPortSchema = sharedPortSchema.extend({
  /** Only hosts with all of these labels accept it. An empty value matches any. Absent: all hosts. */
  hosts: z.record(z.string().min(1).max(128), z.string().max(1_024)).optional(),
  /** A label of a backend asked for it. */
  fromLabel: z.literal(true).optional(),
  /** The Compose project of that backend, or empty for none. The service then has only backends of this project. */
  project: z.string().optional(),
  /** Several projects share this service. The port is published under a name of its own, with the backends that its project has there. */
  ofService: z.string().optional(),
});
export type PublishedPort = z.output<typeof publishedPortSchema>;

/** The agent lists the ports of a container's `-p` in this label, as in `53:53/udp,8080:80/tcp`. */
export const runtimePortsLabel = 'skein.ports';
/** And in this one those of them that only its host can reach, as in `53,8080`. */
export const localPortsLabel = 'skein.local-ports';
/** In place of both, for the ports that a rootless Podman serves itself, past all rules. */
export const rootlessPortsLabel = 'skein.rootless-ports';

export function runtimePortsOf(labels: Readonly<Record<string, string>> = {}): PublishedPort[] {
  const listed = (labels[runtimePortsLabel] ?? '').matchAll(/(\d+):(\d+)\/(tcp|udp)/g);
  return [...listed].map(([, port, targetPort, protocol]) => ({
    protocol: protocol === 'udp' ? 'udp' : 'tcp',
    port: Number(port),
    targetPort: Number(targetPort),
  }));
}
