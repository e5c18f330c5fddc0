// Reads which firewalls filter the packets for this machine, and knows how to open a port in each.

import type { Steps } from '../output/steps';
import { outputOf } from './programs';

/** A listing is absent if the machine lacks its program, or if that firewall does not run. */
export interface Firewalls {
  readonly ufw?: string | undefined;
  readonly firewalld?: string | undefined;
  readonly nftables?: string | undefined;
  readonly iptables?: string | undefined;
  readonly ip6tables?: string | undefined;
}

export async function readFirewalls(): Promise<Firewalls> {
  const [ufw, firewalld, nftables, iptables, ip6tables] = await Promise.all([
    outputOf('ufw', 'status'),
    outputOf('firewall-cmd', '--list-all-zones'),
    outputOf('nft', 'list', 'ruleset'),
    outputOf('iptables', '-w', '-S'),
    outputOf('ip6tables', '-w', '-S'),
  ]);
  const isUfwOn = ufw?.includes('Status: active') === true;
  return { ufw: isUfwOn ? ufw : undefined, firewalld, nftables, iptables, ip6tables };
}

export interface Opening {
  readonly firewall: string;
  /** Each is a program with its arguments. */
  readonly commands: readonly (readonly [string, ...string[]])[];
  /** False: the rules last until the next boot, unless the operator saves them. */
  readonly isSaved: boolean;
}

/** A packet must pass every firewall of the machine. `ports` have the form `4789/udp`. */
export function openingsOf(found: Firewalls, ports: readonly string[]): Opening[] {
  const inEach = (firewall: string, isSaved: boolean, open: Open): Opening => ({
    firewall,
    isSaved,
    commands: ports.flatMap((port) => open(port, ...(port.split('/') as [string, string]))),
  });
  // The rule must come first, but ufw prepends none for a port that has an allowance or a denial.
  const inUfw: Open = (port) => [
    ['ufw', 'allow', port],
    ['ufw', 'delete', 'allow', port],
    ['ufw', 'prepend', 'allow', port],
  ];
  const inZone = (zone: string): Opening =>
    inEach(`the zone ${zone} of firewalld`, true, (port) => [
      ['firewall-cmd', `--zone=${zone}`, `--add-port=${port}`],
      ['firewall-cmd', `--zone=${zone}`, `--add-port=${port}`, '--permanent'],
    ]);
  const inIptables = (program: string): Opening =>
    inEach(program, false, (_, number, protocol) => [
      [program, '-w', '-I', 'INPUT', '-p', protocol, '--dport', number, '-j', 'ACCEPT'],
    ]);
  const inChain = (chain: string): Opening =>
    inEach(`the nftables chain ${chain}`, false, (_, number, protocol) => [
      ['nft', `insert rule ${chain} ${protocol} dport ${number} accept`],
    ]);
  const programs = ['iptables', 'ip6tables'] as const;
  return [
    ...(found.ufw === undefined ? [] : [inEach('ufw', true, inUfw)]),
    ...usedZones(found.firewalld).map(inZone),
    ...programs.filter((name) => filtersInput(found[name])).map(inIptables),
    ...filteringChains(found.nftables).map(inChain),
  ];
}

type Open = (port: string, number: string, protocol: string) => Opening['commands'];

/** Leaves out the zones that accept everything, such as Docker's. */
function usedZones(listing = ''): string[] {
  const zones = listing.matchAll(/^(\S+) \([^)]*(?:active|default).*\n(?:.+\n)*? +target: (\S+)/gm);
  return [...zones].flatMap(([, zone = '', target]) => (target === 'ACCEPT' ? [] : zone));
}

/** ufw owns the policy and its own jumps. */
function filtersInput(listing = ''): boolean {
  const isUfw = /^-A INPUT -j ufw6?-/m.test(listing);
  if (!isUfw && listing.includes('-P INPUT DROP')) return true;
  return /^-A INPUT (?:.* )?-[jg] (?!ufw6?-|ACCEPT)/m.test(listing);
}

const chainOfIptables = /^ip6? (filter|mangle|security) INPUT$/;

/** Returns `FAMILY TABLE CHAIN` for each input chain of the operator that may drop. */
function filteringChains(ruleset = ''): string[] {
  return [...ruleset.matchAll(/^table (\w+ \S+) \{[^]*?^\}/gm)].flatMap(([text, table = '']) => {
    if (/ (firewalld|skein.*)$/.test(table)) return [];
    return [...text.matchAll(/chain (\S+) \{\s+type filter hook input [^]*?^\t\}/gm)]
      .filter(([rules]) => /\b(drop|reject|jump|goto|vmap)\b/.test(rules))
      .map(([, chain]) => `${table} ${chain}`)
      .filter((chain) => !chainOfIptables.test(chain));
  });
}

/** Only warns: rules can allow a port in more ways than this can read. */
export async function checkFirewall(steps: Steps, ports: readonly string[]): Promise<void> {
  const advice = firewallAdvice(await readFirewalls(), ports);
  if (advice !== undefined) steps.warn(advice);
}

export function firewallAdvice(found: Firewalls, ports: readonly string[]): string | undefined {
  const rules = `${found.nftables}\n${found.iptables}`;
  const drops = /hook input[^\n]*policy drop|^-P INPUT DROP|^-A INPUT -j (DROP|REJECT)/m;
  const text = found.ufw ?? found.firewalld ?? (drops.test(rules) ? rules : undefined);
  if (text === undefined) return undefined;
  const closed = ports.filter((port) => !new RegExp(`\\b${parseInt(port, 10)}\\b`).test(text));
  if (closed.length === 0) return undefined;
  return `The firewall may block ports that the other hosts need: skein firewall open ${closed.join(' ')}`;
}
