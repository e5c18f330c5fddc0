// Reads the firewalls of this machine. A packet must pass all of them.

import { existsSync } from 'node:fs';
import { readOwnFile } from '@skein/machine';
import { checkFailed } from '../machine/machine-checks';
import { hasProgram, outputOf, refusalOf } from '../machine/programs';
import type { Wanted } from './clients';
import { readZones } from './firewalld';
import { iptablesRuleset } from './iptables';
import { nftablesRuleset, type NftablesChain, type NftablesObject } from './nftables';
import type { Firewalls } from './openings';

const ufwFiles = ['/etc/ufw/user.rules', '/etc/ufw/user6.rules'];

/** Throws if one cannot be read. */
export async function readFirewalls(wanted: readonly Wanted[]): Promise<Firewalls> {
  const [firewalld, ipv4, ipv6] = await Promise.all([
    readZones([...new Set(wanted.map(({ device }) => device))]),
    readBothVariants('ip'),
    readBothVariants('ip6'),
  ]);
  const iptables = [...ipv4, ...ipv6];
  // nftables shows the rules of iptables without their extensions.
  const isOfIptables = ({ family, table, name }: NftablesChain): boolean =>
    iptables.some((found) => found.family === family && found.usesNftables) &&
    ['filter', 'mangle', 'raw', 'security'].includes(table) &&
    ['INPUT', 'PREROUTING'].includes(name);
  const entries = ((await hasProgram('nft')) ? await listNftables('chains') : [])
    .flatMap(({ chain }) => chain ?? [])
    .filter(({ type, hook = '' }) => type === 'filter' && ['prerouting', 'input'].includes(hook))
    .filter(({ family }) => ['ip', 'ip6', 'inet'].includes(family))
    .filter((chain) => !chain.table.startsWith('skein') && !isOfIptables(chain));
  const nftables = entries.map(async (entry) => {
    const objects = await listNftables('table', entry.family, entry.table);
    const isDormant = objects.some(({ table }) => table?.flags?.includes('dormant'));
    return isDormant ? [] : { entry, ruleset: nftablesRuleset(entry, objects) };
  });
  const ufw = ufwFiles.filter(existsSync).map(readOwnFile).join('\n');
  return { firewalld, ufw, iptables, nftables: (await Promise.all(nftables)).flat() };
}

/** The rules of the nft and the legacy variant both apply, whichever is the usual program. */
async function readBothVariants(family: 'ip' | 'ip6') {
  const program = `${family}tables`;
  const usual = await readIptables(program, family);
  const other = usual[0]?.usesNftables === false ? 'nft' : 'legacy';
  // Asking the legacy variant would load its modules and create its table.
  const names = `/proc/net/${family}_tables_names`;
  const isInUse = other === 'nft' || (existsSync(names) && readOwnFile(names).includes('filter'));
  return isInUse ? [...usual, ...(await readIptables(`${program}-${other}`, family))] : usual;
}

/** Returns nothing if the program is missing, or leaves the table to nftables. */
async function readIptables(program: string, family: string) {
  const listing = await outputOf(program, '-w', '-S');
  if (listing === undefined || !listing.includes('-P INPUT ')) return [];
  const usesNftables = (await outputOf(program, '--version'))?.includes('nf_tables') === true;
  return [{ program, family, usesNftables, ruleset: iptablesRuleset(listing) }];
}

async function listNftables(...what: string[]): Promise<NftablesObject[]> {
  const words = ['--json', 'list', ...what];
  const listing = await outputOf('nft', ...words);
  if (listing !== undefined)
    return (JSON.parse(listing) as { nftables: NftablesObject[] }).nftables;
  const reason = (await refusalOf('nft', ...words)) ?? 'Try again.';
  throw checkFailed(`Failed to run: nft ${words.join(' ')}`, reason);
}
