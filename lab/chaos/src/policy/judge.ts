// Makes calls, keeps some connections open, and notes where the outcomes differ from the model.

import type { Random } from '@skein/simulation';
import type { ProcessCalls } from '../process-calls';
import { proof, type Proof } from '../report';
import type { Dialer } from './dialer-main';
import { isAllowedBy, passes, type Party, type Policy } from './model';
import { callText, dialOf, type Call, type Placed, type Scene } from './scene';

const checks = {
  forbidden: ['no forbidden connection is accepted, and each is refused at once', 'calls'],
  allowed: ['every allowed connection works', 'calls'],
  first: ['a new container reaches nothing forbidden while it is attached', 'repeated calls'],
  ended: ['idle connections that a change forbids are reset', 'connections'],
  kept: ['allowed connections notice no change', 'connections'],
  explained: ['explain agrees with the model', 'answers'],
} as const;
type Check = keyof typeof checks;

/** Each takes a look at the kernels of two hosts. */
const explainedOfChange = 8;
const repeatedCalls = 16;

const passesTo = (policy: Policy, call: Call, to: Party): boolean =>
  passes(policy, call.from, to, { protocol: call.protocol, port: call.targetPort });
const passesToAll = (policy: Policy, call: Call): boolean =>
  call.to.every((to) => passesTo(policy, call, to));

export class Judge {
  occasion = 'the start';
  readonly calls: Record<string, { answered: number; refused: number }> = {};
  readonly #results = new Map<Check, { count: number; against: string[] }>();
  /** The open connections, by their text. */
  readonly #kept = new Map<string, Call>();

  constructor(
    private readonly scene: Scene,
    private readonly dialer: ProcessCalls<Dialer>,
    private readonly random: Random,
  ) {}

  /** A check that nothing has tried does not hold. */
  proofs(): Proof[] {
    return Object.entries(checks).map(([check, [name, unit]]) => {
      const { count = 0, against = ['it was not tried'] } = this.#results.get(check as Check) ?? {};
      return proof(name, `${count} ${unit}`, against);
    });
  }

  async tryAll(policy: Policy): Promise<void> {
    const calls = this.scene.calls().map((call) => {
      const isKept =
        call.way === 'direct' && call.port === 5_432 && !this.#kept.has(callText(call));
      return isKept ? { ...call, keep: callText(call) } : call;
    });
    await this.#try(calls, (call, to) => passesTo(policy, call, to));
  }

  /** Both hosts of a connection must allow it. */
  tryWithStaleHost(policy: Policy, stale: { host: string; policy: Policy }): Promise<void> {
    const at = (party: Party): Policy =>
      party.kind === 'container' && party.host === stale.host ? stale.policy : policy;
    const calls = this.scene.calls().filter(({ way }) => way === 'direct');
    return this.#try(calls, (call, to) =>
      [call.from, to].every((end) => passesTo(at(end), call, to)),
    );
  }

  /** Some of the connections that stay allowed talk during the change, and the others afterwards. */
  async during(after: Policy, change: () => Promise<void>): Promise<void> {
    const ids = (isAllowed: boolean): string[] =>
      [...this.#kept].flatMap(([id, call]) => (passesToAll(after, call) === isAllowed ? id : []));
    const [staying, ending] = [ids(true), ids(false)];
    const talking = this.random.shuffle(staying).slice(0, repeatedCalls);
    await this.dialer.call('repeat', talking, []);
    await change();
    const heard = await this.dialer.call('stopRepeating');
    for (const [at, outcome] of (await this.dialer.call('say', staying)).entries()) {
      const id = staying[at] as string;
      const all = [outcome, ...(heard[talking.indexOf(id)] ?? [])];
      const server = this.#kept.get(id)?.to[0]?.name;
      this.#note(
        'kept',
        all.every((each) => each === server),
        `${id}: ${all.join()}`,
      );
    }
    for (const [at, outcome] of (await this.dialer.call('listen', ending)).entries())
      this.#note('ended', outcome === 'refused', `${ending[at]}: ${outcome}`);
    await this.#hangUp(ending);
  }

  async duringAttach(
    policy: Policy,
    container: Placed,
    attach: () => Promise<void>,
  ): Promise<void> {
    const forbidden = this.scene.callsFrom(container).filter((call) => !passesToAll(policy, call));
    const calls = this.random.shuffle(forbidden).slice(0, repeatedCalls);
    await this.dialer.call('repeat', [], calls.map(dialOf));
    await attach();
    for (const [at, outcomes] of (await this.dialer.call('stopRepeating')).entries()) {
      const isAnswered = outcomes.some((outcome) => this.scene.containers.has(outcome));
      this.#note('first', !isAnswered, callText(calls[at] as Call));
    }
  }

  /** Call before a container is removed. */
  forget(name: string): Promise<void> {
    const own = [...this.#kept].filter(([, { from, to }]) =>
      [from, ...to].some((end) => end.name === name),
    );
    return this.#hangUp(own.map(([id]) => id));
  }

  async explainSome({ rules }: Policy): Promise<void> {
    const calls = this.scene.calls().filter(({ way }) => way !== 'published port');
    for (const call of this.random.shuffle(calls).slice(0, explainedOfChange)) {
      const { from, to, way, address, port, protocol } = call;
      const first = to[0] as Placed;
      const query = new URLSearchParams({
        network: 'shop',
        from: from.kind === 'host' ? 'host' : from.name,
        to:
          way === 'outbound'
            ? address
            : way === 'service address'
              ? String(first.service)
              : first.name,
        port: `${port}/${protocol}`,
      });
      const { steps } = await this.scene.ask('GET', `/v1/explain?${query}`);
      const said = (
        steps as { step: string; detail: string; facts?: { isAllowed?: boolean } }[]
      ).find(({ step }) => step === 'policy');
      const isAllowed = to.every((each) => isAllowedBy(rules, from, each, call));
      this.#note(
        'explained',
        said?.facts?.isAllowed === isAllowed,
        `${callText(call)}: ${said?.detail}`,
      );
    }
  }

  async #try(calls: readonly Call[], isAllowed: (call: Call, to: Party) => boolean): Promise<void> {
    const outcomes = await this.dialer.call('dial', calls.map(dialOf));
    for (const [at, call] of calls.entries()) {
      const outcome = outcomes[at];
      const server = call.to.find(({ name }) => name === outcome);
      const text = `${callText(call)}: ${outcome}`;
      const counts = (this.calls[call.way] ??= { answered: 0, refused: 0 });
      if (server !== undefined) {
        counts.answered += 1;
        if (call.keep !== undefined) this.#kept.set(call.keep, call);
        this.#note(
          isAllowed(call, server) ? 'allowed' : 'forbidden',
          isAllowed(call, server),
          text,
        );
      } else if (call.to.every((to) => isAllowed(call, to))) this.#note('allowed', false, text);
      else {
        counts.refused += 1;
        this.#note('forbidden', outcome === 'refused', text);
      }
    }
  }

  async #hangUp(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.#kept.delete(id);
    await this.dialer.call('hangUp', ids);
  }

  #note(check: Check, held: boolean, text: string): void {
    const result = this.#results.get(check) ?? { count: 0, against: [] };
    this.#results.set(check, result);
    result.count += 1;
    if (!held) result.against.push(`${this.occasion}: ${text}`);
  }
}
