// Reads rules in the format of `iptables -S`, and writes the commands that open ports there. Pure.

import type { Command, Wanted } from './clients';
import { all, any, gapsFor, isWithin, not } from './rules';
import type { Answer, Packet, Rule, Ruleset, Verdict } from './rules';

export interface IptablesRule extends Rule {
  readonly chain: string;
  /** Its matches and its target. */
  readonly words: readonly string[];
}

type Condition = (packet: Packet, value: string, next: string) => Answer;

const hasPort: Condition = ({ port }, ranges) =>
  ranges.split(',').some((range) => {
    const [first, last = first] = range.split(':').map(Number);
    return port >= first! && port <= last!;
  });
const hasState: Condition = ({ state }, states) => states.split(',').includes(state.toUpperCase());

/** An option that is not listed has no answer. */
const conditions: Readonly<Record<string, Condition>> = {
  '-i': ({ device }, name) =>
    name.endsWith('+') ? device.startsWith(name.slice(0, -1)) : device === name,
  '-s': ({ source }, range) => isWithin(source, range),
  '-d': ({ address }, ranges) => any(ranges.split(',').map((range) => isWithin(address, range))),
  '-p': ({ protocol }, name) => name === protocol,
  '-f': () => false,
  '-m': () => true,
  '--comment': () => true,
  '--dport': hasPort,
  '--dports': hasPort,
  '--state': hasState,
  '--ctstate': hasState,
  '--tcp-flags': (_, mask, set) => set === (mask.split(',').includes('SYN') ? 'SYN' : 'NONE'),
  '--dst-type': (_, types) => types.split(',').includes('LOCAL'),
  '--pkt-type': (_, type) => type === 'unicast',
  '--rt-type': () => false,
  '--limit': () => true,
  '--limit-burst': () => true,
};
const sourceOptions = ['-s', '--src-range', '--match-set', '--mac-source', '--source-country'];

const verdicts: Readonly<Record<string, Verdict>> = {
  ACCEPT: { kind: 'accept' },
  DROP: { kind: 'drop' },
  REJECT: { kind: 'drop' },
  RETURN: { kind: 'return' },
};

/** `line`: `-A CHAIN …`. */
export function iptablesRule(line: string): IptablesRule {
  const [, chain = '', ...quoted] = line.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [];
  const words = quoted.map((word) => word.replace(/^"(.*)"$/, '$1').replace(/\\(.)/g, '$1'));
  const targetAt = quoted.findIndex((word) => word === '-j' || word === '-g');
  const options = targetAt < 0 ? quoted : quoted.slice(0, targetAt);
  const target = words[targetAt + 1] ?? '';
  // A target such as LOG is like a jump to an empty chain.
  const jump: Verdict = { kind: quoted[targetAt] === '-g' ? 'goto' : 'jump', chain: target };
  const answerAt = (at: number, packet: Packet): Answer => {
    const [option = '', value = '', next = ''] = options.slice(at);
    const answer = conditions[option]?.(packet, value, next);
    return options[at - 1] === '!' ? not(answer) : answer;
  };
  return {
    name: line,
    chain,
    words,
    verdict: targetAt < 0 ? undefined : (verdicts[target] ?? jump),
    isAboutSource: options.some((option) => sourceOptions.includes(option)),
    matches: (packet) =>
      all(options.map((word, at) => (word.startsWith('-') ? answerAt(at, packet) : true))),
  };
}

export function iptablesRuleset(listing: string): Ruleset<IptablesRule> {
  const lines = listing.split('\n');
  const rules = lines.filter((line) => line.startsWith('-A ')).map(iptablesRule);
  const chains = Map.groupBy(rules, ({ chain }) => chain);
  return { chains, entry: 'INPUT', dropsByDefault: lines.includes('-P INPUT DROP') };
}

export function iptablesCommands(
  program: string,
  ruleset: Ruleset<IptablesRule>,
  wanted: readonly Wanted[],
): Command[] {
  return gapsFor(ruleset, wanted).flatMap(({ chain, index, packets, bans }) => {
    const accepts = packets.map(({ device, isForAllDevices, protocol, port }) => [
      ...(isForAllDevices ? [] : ['-i', device]),
      ...['-p', protocol, '--dport', String(port), '-j', 'ACCEPT'],
    ]);
    // Each rule goes before the one that was inserted last.
    const insert: Command = [program, '-w', '-I', chain, String(index + 1)];
    const rules = [...accepts, ...bans.map(({ words }) => words)];
    return rules.map((words): Command => [...insert, ...words]);
  });
}
