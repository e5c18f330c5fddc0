// Ends the open connections that a network's policy forbids. The firewall already refuses their packets, but an idle end would wait for ever.

import { hostNetns, type Connections, type ConnectionScope } from '@skein/kernel';
import { bareAddress, policyTable, type DesiredState, type Narrowed } from '@skein/dataplane';

export async function endForbidden(
  connections: Connections,
  { kernel, policies }: DesiredState,
  { netns, isNew }: Narrowed,
): Promise<void> {
  const sandboxes: ConnectionScope['sandboxes'][number][] = [];
  for (const each of isNew ? kernel.wantedIn(netns).values() : []) {
    if (each.kind !== 'interface' || each.endpointId === undefined) continue;
    if (each.sandbox === null || each.sandbox === hostNetns) continue;
    sandboxes.push({ path: each.sandbox, addresses: each.addresses.map(bareAddress) });
  }
  const scope = { netns, table: policyTable, sandboxes };
  const refused = policies.refusedAmong(netns, await connections.openings(scope));
  if (refused.length > 0) await connections.end(scope, refused);
}
