// A container of this host may have mapped a port before a service published it. Like a program, it keeps the port, although no socket
// shows that. Pure.

import {
  noNetwork,
  type AgentFault,
  type ShareEndpoint,
  type ShareService,
} from '@skein/contracts';
import { portsOverlap, type SharedPort } from '@skein/share';

/** Only the endpoints of this host have these fields. Without a default route, a mapping is not programmed. */
export function mappedPortsOf(endpoint: ShareEndpoint | undefined): readonly SharedPort[] {
  return (endpoint?.defaultRoutes?.length ? endpoint.hostPorts : undefined) ?? [];
}

/** The service without the ports that these endpoints have mapped, and the fault to report. */
export function withoutMappedPorts(
  service: ShareService,
  endpoints: readonly ShareEndpoint[],
): { readonly service: ShareService; readonly fault?: AgentFault } {
  let message: string | undefined;
  const ports = service.ports?.filter((own) => {
    const holder = endpoints.find((each) =>
      mappedPortsOf(each).some((port) => portsOverlap(own, port)),
    );
    if (holder === undefined) return true;
    message ??= `The container ${(holder.given ?? holder).name} on this host has mapped the published port ${own.port}/${own.protocol}; stop it, or publish another port`;
    return false;
  });
  if (message === undefined) return { service };
  const fault = { vni: noNetwork, serviceId: service.id, code: 'port_in_use', message };
  return { service: { ...service, ports }, fault };
}
