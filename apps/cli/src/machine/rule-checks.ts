// Loads the firewall rules of every feature before `init` and `join` change anything. Each table gets a network namespace that ends with
// the check. Version numbers would not tell: distributions leave modules out, and nftables changes its syntax.

import {
  findLimits,
  lackingCapability,
  sampleTables,
  type Attempt,
  type SampleTable,
} from '@skein/dataplane';
import { hostNetns, nftScript } from '@skein/kernel';
import { refusalOf } from './programs';

/** The feature that each optional table serves, by the end of the table's name. Every network needs all other tables. */
const optionalTables: Readonly<Record<string, string>> = {
  guard: 'fenced networks',
  floating: 'floating addresses',
  services: 'service addresses',
  ports: 'published ports or --outbound',
  egress: 'egress hosts',
  return: 'published ports',
  policy: 'policies',
  confined: 'policies',
  relay: 'relays',
  devices: 'devices',
};

export interface RefusedRules {
  /** Absent: every network needs these rules. */
  readonly feature: string | undefined;
  /** The table, and the error of nftables. */
  readonly reason: string;
}

/** Returns at most one refusal for each feature. */
export async function refusedRules(): Promise<RefusedRules[]> {
  const refused = new Map<string | undefined, string>();
  const attempt: Attempt = (changes) =>
    load({ devices: [], script: nftScript(changes).join('\n') });
  const { limits } = await findLimits(hostNetns, attempt);
  for (const sample of sampleTables(limits)) {
    const feature = optionalTables[sample.table.replace(/.*-/, '')];
    const error = refused.has(feature) ? undefined : await load(sample);
    if (error === undefined) continue;
    const lack = await lackingCapability(sample.script.split('\n'), hostNetns, attempt);
    refused.set(feature, `table ${sample.table}: ${lack ?? error}`);
  }
  return [...refused].map(([feature, reason]) => ({ feature, reason }));
}

async function load({ devices, script }: Omit<SampleTable, 'table'>): Promise<string | undefined> {
  const commands =
    'for name in "$@"; do ip link add name "$name" type veth || exit; done; nft "$0"';
  const refusal = await refusalOf('unshare', '--net', 'sh', '-c', commands, script, ...devices);
  // The lines after the first error quote the whole script.
  return refusal && (/Error: (.*)/.exec(refusal)?.[1] ?? refusal.split('\n')[0]);
}
