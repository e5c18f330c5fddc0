// Changes the rules and the policies of the networks while containers come and go. No request is repeated.

import { elapsed } from '@skein/basics';
import { changePolicyContract, SkeinError, updateNetworkContract } from '@skein/contracts';
import { services, tiers } from './attach-options';
import { ruledPorts, type Policies } from './checkers/policies';
import { usualThinkMs, type NetworkOwnerOptions } from './network-owner';
import { networks } from './networks';

interface PolicyOwnerOptions extends Omit<NetworkOwnerOptions, 'encrypts'> {
  readonly checker: Pick<Policies, 'answered'>;
  /** A planted fault: a change is answered before the hosts have it. */
  readonly answersEarly: boolean;
}

const asking = { retryUnavailable: true };
const selectors = ['any', ...services, ...tiers.map((tier) => `label:tier=${tier}`)];
/** Few, so that rules replace each other. */
const names = ['a', 'b', 'c', 'd'];

export class PolicyOwner {
  private isStopped = false;

  constructor(private readonly options: PolicyOwnerOptions) {}

  async work(): Promise<void> {
    const { time, random, meanThinkMs = usualThinkMs } = this.options;
    for (;;) {
      await elapsed(time, random.duration(meanThinkMs));
      if (this.isStopped) return;
      void this.change(random.pick(networks).id);
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  private async change(network: string): Promise<void> {
    const { messenger, random, checker, answersEarly, said, onFailure } = this.options;
    const head = { network, ...(answersEarly && { waitMs: 0 }) };
    const policy = random.pick(['deny', 'deny', 'deny', 'deny', 'audit', 'allow'] as const);
    const change = random.pick([
      { allow: this.rule(random.pick(names)) },
      { rules: names.filter(() => random.chance(0.6)).map((name) => this.rule(name)) },
      { delete: [random.pick(names)] },
    ]);
    const isOfRules = random.chance(0.6);
    const text = `policy of ${network} ${JSON.stringify(isOfRules ? change : policy)}`;
    try {
      const { revision, behind } = await (isOfRules
        ? messenger.request(changePolicyContract, { ...head, ...change }, asking)
        : messenger.request(updateNetworkContract, { ...head, change: { policy } }, asking));
      said(`${text} at ${revision}, behind: ${behind.join(' ')}`);
      checker.answered(network, { revision, behind: answersEarly ? [] : behind });
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      said(`${text}: ${code}`);
      if (code === 'internal') onFailure(message);
    }
  }

  private rule(name: string) {
    const { random } = this.options;
    const ports = random.pick([undefined, [random.pick(ruledPorts)], ['8000-8100', 80]]);
    return { name, from: random.pick(selectors), to: random.pick(selectors), ports };
  }
}
