// A container of this host may have mapped a port before a service published it. Like a program, it keeps the port, although no socket
// shows that. Pure.

import { noNetwork, type ShareEndpoint, type ShareService } from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import { givenNames, portsOverlap, type SharedPort } from '@skein/share';

/** Only the endpoints of this host have these fields. Without a default route, a mapping is not programmed. */
export function mappedPortsOf(endpoint: ShareEndpoint | undefined): readonly SharedPort[] {
  return (endpoint?.defaultRoutes?.length ? endpoint.hostPorts : undefined) ?? [];
}

/** The service without the ports that these endpoints have mapped, and the fault to report. */
export function withoutMappedPorts(
  service: ShareService,
  endpoints: readonly ShareEndpoint[],
): { readonly service: ShareService; readonly fault?: Fault } {
  const about = { vni: noNetwork, serviceId: service.id };
  let first: Fault | undefined;
  const ports = service.ports?.filter((own) => {
    const holder = endpoints.find((each) =>
      mappedPortsOf(each).some((port) => portsOverlap(own, port)),
    );
    if (holder === undefined) return true;
    first ??= fault(
      'port_in_use.container',
      { ...own, name: holder.sharedName ?? givenNames(holder).name },
      { ...about, port: own.port },
    );
    return false;
  });
  return first === undefined ? { service } : { service: { ...service, ports }, fault: first };
}
