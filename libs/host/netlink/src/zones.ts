// Moves open connections when their packets get another zone. Otherwise the next packet would begin
// a second entry with a new source port, and the server would reset the connection.

import { pickUpSetting, type Change } from '@skein/kernel';
import { getMarkedConnections, requestsToMove } from './connection-messages';
import { NETLINK } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';
import { pause } from './pause';
import { writeSysctl } from './sysctls';

/** `write` makes these changes of the firewall, and returns their errors. */
export async function keepingConnections(
  namespace: OpenNamespace,
  changes: readonly Change[],
  write: () => Promise<Map<Change, Error>>,
): Promise<Map<Change, Error>> {
  if (zonesByMark(changes).size === 0) return write();
  // Until its entry has moved, a connection's packets then pass untracked, with their own port.
  namespace.inside(() => writeSysctl(pickUpSetting, '0'));
  try {
    const errors = await write();
    await move(namespace, zonesByMark(changes.filter((change) => !errors.has(change))));
    return errors;
  } finally {
    namespace.inside(() => writeSysctl(pickUpSetting, '1'));
  }
}

function zonesByMark(changes: readonly Change[]): Map<number, number> {
  const zones = new Map<number, number>();
  for (const { action, object } of changes) {
    if (action === 'put' && object.kind === 'element' && object.zone !== undefined)
      zones.set(Number(object.key), object.zone);
  }
  return zones;
}

async function move(namespace: OpenNamespace, zones: ReadonlyMap<number, number>): Promise<void> {
  using socket = namespace.openSocket(NETLINK.NETFILTER);
  // The kernel leaves out the connections between containers and to the outside.
  const marked = getMarkedConnections([...zones.keys()].reduce((bits, mark) => bits & mark, -1));
  const moves = await socket.list(marked, (body) => requestsToMove(body, zones));
  for (const requests of moves) {
    socket.run(...requests);
    await pause();
  }
}
