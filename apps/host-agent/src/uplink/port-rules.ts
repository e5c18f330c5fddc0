// Follows a new connection to a published port through the chain FORWARD of iptables, to find the rule that closes this port. Pure.
//
// The rules see the connection after its translation: `--dport` is the backend's port, and `--ctorigdstport` the published one.

import { hostLinkPrefix } from '@skein/kernel';
import type { SharedPort } from '@skein/share';

/** `some`: only for some clients, or for a part of a range. */
type Match = 'all' | 'some' | 'none';

interface Rule {
  readonly text: string;
  readonly target: string;
  readonly conditions: readonly ((port: SharedPort) => Match)[];
  readonly namesPort: boolean;
}

/** A rule as the operator knows it, and the command that removes it. */
export interface NamedRule {
  readonly text: string;
  readonly command: string;
  readonly keeper: 'ufw' | 'iptables' | 'nftables';
}

export interface PortVerdict {
  /** A rule accepts all connections, or all that `rule` leaves. */
  readonly isAccepted: boolean;
  /** The first rule that is about this port, and drops or rejects it. */
  readonly rule?: string;
  /** Some connections pass that rule. */
  readonly isPartly?: boolean;
}

/** `listing`: the lines of `iptables -S`. `skipped`: a chain that does not count. */
export function portVerdicts(
  listing: readonly string[],
  skipped: string,
): (port: SharedPort) => PortVerdict {
  const chains = new Map<string, Rule[]>();
  for (const text of listing) {
    const [, name = '', conditions = '', target = ''] =
      /^-A (\S+)(.*?) -[jg] (\S+)/.exec(text.replace(/ --comment ("(\\.|[^"\\])*"|\S+)/, '')) ?? [];
    if (name === '' || name === skipped) continue;
    const found = conditionsOf(conditions);
    // An operator's rule that drops all but some clients concerns each port. One that bans some
    // does not.
    const isAllowList =
      name === 'DOCKER-USER' &&
      /^(DROP|REJECT)$/.test(target) &&
      !/ (?<!! )(-s|--match-set|--src-range) /.test(conditions) &&
      conditions !== '';
    const namesPort = found.namesPort || isAllowList;
    chains.getOrInsert(name, []).push({ text, target, ...found, namesPort });
  }
  return (port) => {
    let closing: Omit<PortVerdict, 'isAccepted'> | undefined;
    let somePass = false;
    /** Whether all remaining connections are accepted. Undefined: the chain returns. The kernel refuses loops of chains. */
    const follow = (
      name: string,
      around: { isSome: boolean; namesPort: boolean },
    ): boolean | undefined => {
      let { isSome: isSomeLeft } = around;
      for (const { text, target, conditions, namesPort: names } of chains.get(name) ?? []) {
        if (conditions.some((matches) => matches(port) === 'none')) continue;
        const isWhole = conditions.every((matches) => matches(port) === 'all');
        const [isSome, namesPort] = [isSomeLeft || !isWhole, around.namesPort || names];
        if (target === 'RETURN') {
          if (isWhole) return undefined;
          isSomeLeft = true;
        } else if (target === 'ACCEPT') {
          if (!isSome) return true;
          somePass ||= namesPort;
        } else if (target === 'DROP' || target === 'REJECT') {
          if (namesPort) closing ??= { rule: text, isPartly: isSome || somePass };
          if (!isSome) return false;
        } else {
          const verdict = follow(target, { isSome, namesPort });
          if (verdict !== undefined) return verdict;
        }
      }
      return undefined;
    };
    const isAccepted = follow('FORWARD', { isSome: false, namesPort: false }) === true;
    return { isAccepted, ...closing };
  };
}

function conditionsOf(text: string): Pick<Rule, 'conditions' | 'namesPort'> {
  const options = [...text.matchAll(/ (! )?(--?[a-z][\w-]*)(?: ([^-!\s]\S*))?/g)];
  const conditions = options.flatMap(([, not, option = '', value = '']) => {
    if (option === '-m' || option === '--comment') return [];
    const matches = conditionOf(option, value);
    const opposite = { all: 'none', some: 'some', none: 'all' } as const;
    return not === undefined ? matches : (port: SharedPort) => opposite[matches(port)];
  });
  return { conditions, namesPort: / (?<!! )--(dports?|ctorigdstport) /.test(text) };
}

function conditionOf(option: string, value: string): (port: SharedPort) => Match {
  const when = (isTrue: boolean): Match => (isTrue ? 'all' : 'none');
  const values = value.split(',');
  const ranges = values.map((each) => each.split(':').map(Number));
  switch (option) {
    case '-o':
      return () =>
        value === `${hostLinkPrefix}+` ? 'all' : value.startsWith(hostLinkPrefix) ? 'some' : 'none';
    case '-i':
      // From a network, which is outbound traffic.
      return () => (value.startsWith(hostLinkPrefix) ? 'none' : 'some');
    case '-d':
      // The destination is an entry address by now, which no operator names.
      return () => 'none';
    case '-p':
    case '--ctproto':
      return ({ protocol }) =>
        when(values.includes(protocol) || values.includes(protocol === 'tcp' ? '6' : '17'));
    case '--dport':
    case '--dports':
      return ({ targetPort, count }) => inRanges(ranges, targetPort, count);
    case '--ctorigdstport':
      return ({ port, count }) => inRanges(ranges, port, count);
    case '--ctdir':
      return () => when(value === 'ORIGINAL');
    case '--state':
    case '--ctstate':
      return () => when(values.includes('NEW') || values.includes('DNAT'));
    default:
      return () => 'some';
  }
}

function inRanges(ranges: readonly (readonly number[])[], first: number, count = 1): Match {
  let match: Match = 'none';
  for (const [from = 0, to = from] of ranges) {
    if (from <= first && first + count - 1 <= to) return 'all';
    if (from < first + count && first <= to) match = 'some';
  }
  return match;
}
