// Removes what releases 0.4.0 and 0.5.0 have put into a running container for the ports of `-p`:
// the routing tables 83 and 84, their rules, and the nftables table `skein-mapped`.

import { routeProtocol } from '@skein/kernel';
import { noteOf, removeRoute } from './bridged-routes';
import { Attributes } from './codec';
import { getConnections, parseConnection, removalOf } from './connection-messages';
import { setLink } from './link-messages';
import { NETLINK } from './netlink-socket';
import { tableRemoval } from './nft-rules';
import { familyAndName, nftCommit, tablesOf } from './nftables-messages';
import type { OpenNamespace } from './open-namespace';
import { FRA, getRules, RTM, rtmsgBytes, type FoundRoute } from './route-messages';

const tables = { ofSkein: 83, ofBridge: 84 };
const name = 'skein-mapped';

/** `setDown` sets Docker's interface down, which deletes the routes of table 84. */
export function removeFormerRoutes(
  { socket }: OpenNamespace,
  routes: readonly FoundRoute[],
  setDown: (link: number) => void,
): void {
  const rules = socket.listNow(getRules, (body) =>
    new Attributes(body, rtmsgBytes).number(FRA.PROTOCOL) === routeProtocol
      ? { type: RTM.DELRULE, parts: [Buffer.from(body)] }
      : undefined,
  );
  // Without a rule of Skein, the tables with these numbers are the container's own.
  if (rules.length === 0) return;
  const ofSkein = routes.filter(({ table }) => table === tables.ofSkein);
  const link = routes.find(({ table }) => table === tables.ofBridge)?.index;
  if (link !== undefined) {
    socket.run(
      setLink(link, { alias: noteOf(ofSkein.flatMap(({ route }) => route.gateway ?? [])) }),
    );
    setDown(link);
  }
  socket.run(...ofSkein.map(removeRoute), ...rules);
}

/** Also forgets the translated connections, so that they go on without the translation. */
export function removeFormerTables(sandbox: OpenNamespace, bridged: string[]): Promise<void> {
  return sandbox.withSocket(NETLINK.NETFILTER, async (socket) => {
    const families = tablesOf(socket, name).map(({ table }) => familyAndName(table)[0]);
    if (families.length === 0) return;
    const refusal = nftCommit(
      socket,
      families.flatMap((family) => tableRemoval({ family, name })),
    );
    if (refusal !== undefined) throw new Error(`failed to delete ${name}: ${refusal.message}`);
    const found = await socket.list(getConnections, (body) =>
      parseConnection(body, (destination) => bridged.includes(destination)),
    );
    socket.tryAll(found.map(removalOf));
  });
}
