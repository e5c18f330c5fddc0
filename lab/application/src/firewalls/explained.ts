// Compares `skein explain --connect` with each real connection that starts in a Skein container.

import type { Attempt } from '@skein/contracts';
import { demand } from '../checks';
import { lanAddress } from './places';
import { isClosedByDesign, type Cell, type Site } from './table';

export async function explainCells(site: Site, table: readonly Cell[]): Promise<string> {
  const cells = table.filter(({ from }) => from.kind === 'skein');
  const token = await site.on('skein token create explain --role operator | head -n 1');
  const bodies = cells.map(({ from, address: to, port }) =>
    JSON.stringify({ network: from.network, from: from.name, to, port }),
  );
  const url = `https://${lanAddress}:8480/v1/explain:connect`;
  const args = [url, token, ...bodies];
  const answers = await site.runIn<{ connection?: Attempt }[]>(
    '/proc/1/ns/net',
    'post-each.mjs',
    args,
  );
  const wrong = cells.flatMap((cell, at) => {
    const { connection } = answers[at] ?? {};
    if (connection !== undefined && isTrue(cell, connection)) return [];
    return `\n  ${cell.name}: ${connection?.detail ?? JSON.stringify(answers[at])}`;
  });
  demand(wrong.length === 0, `${wrong.length} answers are wrong:${wrong.slice(0, 8).join('')}`);
  const chains = new Set(answers.flatMap(({ connection }) => connection?.rule?.chain ?? []));
  return `agrees with ${cells.length} connections, and names rules in ${[...chains].join(', ')}`;
}

function isTrue(cell: Cell, { outcome, backend, rule, lastSeen, gaps }: Attempt): boolean {
  const { from, to, kind, isConnected } = cell;
  const isDirect = to.kind === 'skein' && kind !== 'mapped';
  if (isConnected) return outcome === 'connected' && (!isDirect || backend?.endpoint === to.name);
  if (outcome === 'connected') return false;
  // The network's namespace has the second addresses of its containers.
  if (kind === 'second' && from.network === to.network) return outcome === 'nothing-listens';
  // The host has no route into another network of Skein, so the request goes to its router.
  if (to.kind === 'skein' && kind === 'private') return lastSeen?.device === 'wan0';
  if (rule === undefined)
    return lastSeen?.namespace === 'host' && gaps.some((gap) => gap.includes('tables-legacy'));
  // A rule of Docker or of the operator may come before Skein's guard.
  return rule.namespace === 'host' && (!rule.isOfSkein || isClosedByDesign(cell));
}
