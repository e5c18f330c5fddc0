// Writes the rules of an nftables table as those of iptables, as far as port-rules.ts understands them. Pure.

import type { NamedRule } from './port-rules';

const value = String.raw`(!= )?(\{[^}]*\}|\S+)`;
const options = Object.entries({
  '-o': 'oif(?:name)?',
  '-i': 'iif(?:name)?',
  '-d': 'ip6? daddr',
  '-p': 'meta l4proto|ip protocol|ip6 nexthdr',
  '--dports': 'th dport',
  '--ctorigdstport': 'ct original proto-dst',
  '--ctstate': 'ct state|ct status',
}).map(([option, words]) => ({ option, pattern: new RegExp(`\\b(?:${words}) ${value}`, 'g') }));

/** `listing`: the lines of `nft --handle list table`. Returns its rules by their lines, after a jump from FORWARD to the chain `base`. */
export function asIptables(
  table: string,
  base: string,
  listing: readonly string[],
): Map<string, NamedRule> {
  const rules = new Map<string, NamedRule>();
  rules.set(`-A FORWARD -j nft-${base}`, { text: '', command: '', keeper: 'nftables' });
  let chain = '';
  for (const line of listing) {
    chain = /^\tchain (\S+) \{/.exec(line)?.[1] ?? chain;
    const [, text, handle] = /^\t\t(.*) # handle (\d+)$/.exec(line) ?? [];
    const plain = ` ${text}`
      .replace(/ (comment|prefix) "[^"]*"| counter( packets \d+ bytes \d+)?/g, '')
      .replace(/ log\b/, '');
    const [, matches = '', verdict, next] =
      /^(.*?) (?:(accept|drop|reject|return)(?: with .*)?|(?:jump|goto) (\S+))$/.exec(plain) ?? [];
    if (verdict === undefined && next === undefined) continue;
    const target = verdict?.toUpperCase() ?? `nft-${next}`;
    rules.set(`-A nft-${chain}${conditionsOf(matches)} --comment ${handle} -j ${target}`, {
      text: `nft ${table} ${chain}: ${text}`,
      command: `nft delete rule ${table} ${chain} handle ${handle}`,
      keeper: 'nftables',
    });
  }
  return rules;
}

function conditionsOf(matches: string): string {
  let rest = matches.replace(/\b(tcp|udp) dport/g, 'meta l4proto $1 th dport');
  let conditions = '';
  for (const { option, pattern } of options) {
    rest = rest.replace(pattern, (_, not: string | undefined, text: string) => {
      const list = text
        .replace(/["{} ]/g, '')
        .replace('*', '+')
        .replace(/(\d)-(\d)/g, '$1:$2');
      conditions += `${not === undefined ? '' : ' !'} ${option} ${option === '--ctstate' ? list.toUpperCase() : list}`;
      return '';
    });
  }
  return rest.trim() === '' ? conditions : `${conditions} --other`;
}
