// Writes the commands that open ports in ufw, from its files user.rules and user6.rules. Pure.

import type { Command, Wanted } from './clients';
import { iptablesRule } from './iptables';
import { isBan, isIpv6, type Rule } from './rules';

interface UfwRule {
  /** As in `ufw status numbered`. */
  readonly number: number;
  readonly isIpv6: boolean;
  readonly source: string;
  /** All that ufw compares, apart from the action. */
  readonly match: string;
  readonly rules: readonly Rule[];
}

/** Each rule has a line `ACTION PROTOCOL PORT TO PORT FROM [APP APP] DIRECTION`. */
function ufwRules(files: string): UfwRule[] {
  const numbers = new Map<string, number>();
  return files
    .split('\n### tuple ### ')
    .slice(1)
    .map((block) => {
      const [tuple = '', ...lines] = (block.split('\n\n')[0] ?? '').split('\n');
      const [, ...fields] = tuple.replace(/ comment=.*/, '').split(' ');
      const [, port, to, fromPort, source = '', toApp, fromApp, direction] = fields;
      // The rules for the ports of one application have one number.
      const ofApp = [toApp === '-' ? port : toApp, to, fromApp === '-' ? fromPort : fromApp];
      const match = (direction === undefined ? fields : [...ofApp, source, direction]).join(' ');
      const rules = lines.filter((line) => /^-A ufw6?-user-input /.test(line)).map(iptablesRule);
      const number = numbers.getOrInsert(match, numbers.size + 1);
      return { number, isIpv6: source.includes(':'), source, match, rules };
    });
}

/** `files`: the text of both. The new rules go behind the operator's bans. */
export function ufwCommands(files: string, closed: readonly Wanted[]): Command[] {
  const rules = ufwRules(files);
  const plans = closed.map((packet) => {
    const { device, isForAllDevices, protocol, port } = packet;
    const anywhere = isIpv6(packet) ? '::/0' : '0.0.0.0/0';
    const ruleFor = (source: string): string[] => [
      ...(isForAllDevices ? [] : ['in', 'on', device]),
      ...['proto', protocol, 'from', source, 'to', 'any', 'port', String(port)],
    ];
    const own = rules.filter((rule) => rule.isIpv6 === isIpv6(packet));
    const denial = own.find((rule) =>
      rule.rules.some((part) => part.verdict?.kind === 'drop' && part.matches(packet) === true),
    );
    const allow = ['allow', ...ruleFor(anywhere)];
    if (denial === undefined) return { number: Infinity, commands: [allow] };
    const { number } = denial;
    const insert = ['insert', String(number)];
    const bans = own
      .slice(own.indexOf(denial))
      .filter((rule) => rule.rules.some((part) => isBan(part, { chains: new Map() }, packet)))
      .map(({ source }) => [...insert, 'deny', ...ruleFor(source)]);
    // ufw inserts no rule whose match it has. `allow` replaces such a rule in its place.
    const direction = isForAllDevices ? 'in' : `in_${device}`;
    const isSame = denial.match === `${protocol} ${port} ${anywhere} any ${anywhere} ${direction}`;
    const opening = isSame ? [allow] : [allow, ['delete', ...allow], [...insert, ...allow]];
    return { number, commands: [...opening, ...bans] };
  });
  // A change does not move the rules before it.
  return [...new Map(plans.map((plan) => [String(plan.commands), plan])).values()]
    .sort((one, other) => (one.number === other.number ? 0 : other.number - one.number))
    .flatMap(({ commands }) => commands.map((words): Command => ['ufw', ...words]));
}
