// Checks the table of a network whose outbound traffic leaves through an egress host.

import { demand, soon } from '../checks';
import { publicAddresses } from './places';
import type { Cell, Site } from './table';

/** No machine has them. */
const absentAddresses = { ipv4: '198.51.100.9', ipv6: '2001:db8:1::9' };
const prefixes = { ipv4: '0.0.0.0/0', ipv6: '::/0' };

/** The host is its own egress host. `before`: the table without routes. */
export async function checkEgress(site: Site, before: readonly Cell[]): Promise<string> {
  const route = (sources: typeof publicAddresses): Promise<string> =>
    site.on(
      (['ipv4', 'ipv6'] as const)
        .map(
          (family) =>
            `skein network route add shop ${prefixes[family]} --via-hosts ${site.host} --source ${sources[family]}`,
        )
        .join('\n'),
    );
  const demandTable = async (isLost: (cell: Cell) => boolean): Promise<void> => {
    const wanted = new Map(before.map((cell) => [cell.name, cell.isOpen && !isLost(cell)]));
    const wrong = (await site.measure()).filter(({ name, isOpen }) => wanted.get(name) !== isOpen);
    const texts = wrong.map(({ name, isOpen }) => `\n  ${name} is ${isOpen ? 'open' : 'closed'}`);
    demand(wrong.length === 0, `with egress routes:${texts.join('')}`);
  };
  const isOutbound = ({ from, to }: Cell): boolean =>
    from.network === 'shop' && to.kind === 'machine';

  await route(publicAddresses);
  await soon(() => demandTable(() => false));
  await route(absentAddresses);
  await soon(() => demandTable(isOutbound));
  for (const prefix of Object.values(prefixes))
    await site.on(`skein network route delete shop ${prefix}`);
  const closed = before.filter((cell) => cell.isOpen && isOutbound(cell)).length;
  return `an egress host changes no cell, and without one only the ${closed} outbound cells close`;
}
