// Random lookups, changes of rules and policy, and restarts. The open addresses must follow from
// the lookups and the present rules alone, and the dry run must agree with the kernel.

import { expect } from '@jest/globals';
import { seededRandom } from '@skein/swim';
import { lookupsRule, type Policy, type Sites } from './sites';

const network = 'random';
const containers = ['plain', 'bridged'] as const;
type Container = (typeof containers)[number];

const service = '_http._tcp.deb.debian.org';
const mirror = 'mirror.cdn.test';
/** The first two share an address, `www` is a CNAME, and `fresh` has a new address each time. */
const names = [
  ...['api.allowed.test', 'neighbor.test', 'www.allowed.test', 'fresh.allowed.test'],
  ...['edge.cdn.test', 'api.corp.example', 'www.corp.example', mirror, service],
];
const patterns = [
  ...['*.allowed.test', 'api.allowed.test', 'www.allowed.test', 'neighbor.test', '*.cdn.test'],
  ...['*.corp.example', 'api.corp.example', '*.debian.org', 'deb.debian.org'],
];
/** The asked name, the name that its answer sends the client to, and the name that this allows. */
const referrals = [
  [service, mirror, 'deb.debian.org'],
  ['www.allowed.test', 'edge.cdn.test', 'www.allowed.test'],
] as const;

const matches = (pattern: string, name: string): boolean =>
  pattern.startsWith('*') ? name.endsWith(pattern.slice(1)) : name === pattern;

export class RandomEvents {
  readonly #random: () => number;
  /** The addresses that each container has got, by name. */
  readonly #got = { plain: new Map<string, string[]>(), bridged: new Map<string, string[]>() };
  #rules: { container: Container; pattern: string }[] = [];
  #policy: Policy = 'audit';
  #lastPort = 10_000;
  readonly #history: string[] = [];

  constructor(
    private readonly sites: Sites,
    private readonly seed: number,
  ) {
    this.#random = seededRandom(seed);
  }

  /** Returns how many addresses were open and closed in all comparisons. */
  async run(rounds: number): Promise<{ open: number; closed: number }> {
    const { sites } = this;
    await sites.network(network, this.#policy);
    await sites.setRules(network, lookupsRule);
    await sites.engine.run('network', 'create', '--internal', 'random-bridge');
    for (const name of containers) await sites.start(name, '--network', network);
    await sites.engine.run('network', 'connect', 'random-bridge', 'bridged');
    const counts = { open: 0, closed: 0 };
    for (let round = 0; round < rounds; round += 1) {
      for (let step = 0; step < 8; step += 1) this.#history.push(await this.#event());
      for (const container of containers) {
        const open = await this.#compare(container);
        counts.open += open;
        counts.closed += this.#addresses().length - open;
      }
    }
    return counts;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)] as T;
  }

  async #event(): Promise<string> {
    const { sites } = this;
    const chance = this.#random();
    if (chance < 0.5) {
      const [container, name] = [this.#pick(containers), this.#pick(names)];
      const got = await sites.lookUp(container, name, name === service ? 'srv' : 'a');
      this.#got[container].set(name, [...(this.#got[container].get(name) ?? []), ...got]);
      return `${container} looks up ${name}: ${got.join()}`;
    }
    if (chance < 0.7) {
      const all = containers.flatMap((container) =>
        patterns.map((pattern) => ({ container, pattern })),
      );
      this.#rules = all.filter(() => this.#random() < 0.3);
      await sites.setRules(network, lookupsRule, ...this.#ruleTexts());
      return `rules: ${this.#ruleTexts().join(', ')}`;
    }
    if (chance < 0.87) {
      this.#policy = this.#pick(['allow', 'audit', 'deny'] as const);
      await sites.setPolicy(network, this.#policy);
      return this.#policy;
    }
    const restart = this.#pick(['killResolver', 'replaceResolver', 'restartAgent'] as const);
    await sites[restart]();
    return restart;
  }

  #ruleTexts(): string[] {
    return this.#rules.map(({ container, pattern }) => `${container} domain=${pattern}`);
  }

  /** Each container also tries the addresses that only the other one has got. */
  #addresses(): string[] {
    const all = containers.flatMap((container) => [...this.#got[container].values()].flat());
    return [...new Set(all)].sort();
  }

  #expected(container: Container): string[] {
    const got = this.#got[container];
    const isRuled = (name: string): boolean =>
      this.#rules.some((rule) => rule.container === container && matches(rule.pattern, name));
    const isAllowed = (name: string): boolean =>
      isRuled(name) ||
      referrals.some(([asked, to, origin]) => to === name && got.has(asked) && isRuled(origin));
    const open = [...got].flatMap(([name, addresses]) => (isAllowed(name) ? addresses : []));
    return [...new Set(open)].sort();
  }

  /** Returns the number of open addresses. */
  async #compare(container: Container): Promise<number> {
    const { sites } = this;
    const addresses = this.#addresses();
    const open = this.#expected(container);
    const demandOpen = (judge: string, found: readonly string[]): void => {
      const context = `seed ${this.seed}, ${judge} for ${container} after\n${this.#history.join('\n')}`;
      expect({ context, open: found }).toEqual({ context, open });
    };
    if (this.#policy === 'deny')
      demandOpen('the kernel', await sites.reached(container, ...addresses));
    await sites.setPolicy(network, 'audit');
    // Each attempt has its own port, by which the dry run's list tells it from earlier ones.
    const attempts = addresses.map((address) => ({ address, port: (this.#lastPort += 1) }));
    await sites.reached(container, ...attempts.map(({ address, port }) => `${address} ${port}`));
    const refused = await sites.dryRun(network, ...this.#ruleTexts());
    const allowed = attempts.filter(({ port }) => !refused.includes(port));
    demandOpen(
      'the dry run',
      allowed.map(({ address }) => address),
    );
    await sites.setPolicy(network, 'deny');
    demandOpen('the kernel', await sites.reached(container, ...addresses));
    await sites.setPolicy(network, this.#policy);
    return open.length;
  }
}
