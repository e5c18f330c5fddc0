// Finds out whether a program has a socket at the ports of a check.

import { firstClientPort, type PortCheck, type Protocol } from '@skein/kernel';
import { familyOf } from './codec';
import type { OpenNamespace } from './open-namespace';
import { socketsOf, TCP } from './socket-messages';

/** The states of sockets that wait for clients. */
const waiting = { tcp: [TCP.LISTEN, TCP.BOUND_INACTIVE], udp: [TCP.CLOSE] };

interface BoundSocket {
  readonly protocol: Protocol;
  readonly port: number;
  readonly uid: number;
}

/** A service of the host has the port. It wins even if the port was published before. */
export class PortOfHost extends Error {}

/** Users who log in, and their rootless containers. systemd's dynamic users lie between the two. */
const isOrdinaryUser = (uid: number): boolean => (uid >= 1_000 && uid <= 60_000) || uid > 65_535;

/** A UDP client gets its port by chance, and looks like a server. */
export const isOfHost = ({ uid, protocol, port }: BoundSocket): boolean =>
  !isOrdinaryUser(uid) && (protocol === 'tcp' || port < firstClientPort);

/** For each port check whose ports are not all free, the reason. */
export async function failedPortChecks(
  namespace: OpenNamespace,
  portChecks: readonly PortCheck[],
): Promise<Map<PortCheck, Error>> {
  const refused = new Map<PortCheck, Error>();
  if (portChecks.length === 0) return refused;
  const sockets = {
    tcp: await socketsOf(namespace, 'tcp', waiting.tcp),
    udp: await socketsOf(namespace, 'udp', waiting.udp),
  };
  for (const portCheck of portChecks) {
    const { protocol, first, count } = portCheck.ports;
    for (const { local, isDual, uid } of sockets[protocol]) {
      const { port } = local;
      if (port < first || port >= first + count) continue;
      const addresses = isDual ? ['0.0.0.0', local.address] : [local.address];
      const address = addresses.find((each) => overlap(each, portCheck.address));
      if (address === undefined || refused.get(portCheck) instanceof PortOfHost) continue;
      const reason = `A program on this host uses the published port ${port}/${protocol} at ${address}`;
      const Refusal = isOfHost({ uid, protocol, port }) ? PortOfHost : Error;
      refused.set(portCheck, new Refusal(`${reason}; stop the program, or publish another port`));
    }
  }
  return refused;
}

function overlap(one: string, other: string): boolean {
  const isAny = (address: string): boolean => address === '0.0.0.0' || address === '::';
  return familyOf(one) === familyOf(other) && (one === other || isAny(one) || isAny(other));
}
