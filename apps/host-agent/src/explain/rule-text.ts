// The text of a rule that a trace knows only by its handle.

import type { Drop, OpenNamespace } from '@skein/netlink';
import { findProgram, runProgram } from '../uplink/programs';

const iptablesTables = ['filter', 'nat', 'mangle', 'raw', 'security'];
const iptablesPrograms: Readonly<Record<string, string>> = {
  ip: 'iptables-nft',
  ip6: 'ip6tables-nft',
};
const maxLength = 500;

/** Returns the rule as the operator's tool prints it, or its handle if no tool does. */
export async function ruleText(namespace: OpenNamespace, drop: Drop): Promise<string> {
  const { family, table, chain, handle } = drop;
  if (handle === undefined) return 'policy drop';
  const run = async (program: string | undefined, args: string[]): Promise<string[]> => {
    const path = program === undefined ? undefined : findProgram(program);
    // A child process starts in the namespace of the thread that starts it.
    return path === undefined ? [] : namespace.inside(() => runProgram(path, args)).catch(() => []);
  };
  // nft parses its arguments as a script, and a container can give its tables any name.
  const isPlain = [table, chain].every((name) => /^\w[\w./-]*$/.test(name));
  const listing = isPlain
    ? await run('nft', ['--handle', 'list', 'chain', family, table, chain])
    : [];
  const rules = listing.filter((line) => /^\t\t.* # handle \d+$/.test(line));
  const position = rules.findIndex((line) => line.endsWith(` # handle ${handle}`));
  const listed = rules[position]?.replace(/ packets \d+ bytes \d+| # handle \d+$/g, '').trim();
  if (listed === undefined) return `handle ${handle}`;
  const program = iptablesTables.includes(table) ? iptablesPrograms[family] : undefined;
  const lines = await run(program, ['-t', table, '-S', chain, String(position + 1)]);
  return (lines.find((line) => line.startsWith('-A ')) ?? listed).slice(0, maxLength);
}
