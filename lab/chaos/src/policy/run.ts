// Checks P10 on real processes: makes random changes of rules, containers and the network's policy, some while an agent is killed. After
// each, it tries every pair and port in every way, and compares that with a plain model and with `explain`. A run of more than 0 seconds
// ends with the way from an audit to `deny` (learning.ts).

import { setTimeout as delay } from 'node:timers/promises';
import type { Stack } from '@skein/harness';
import { underlayAddress } from '@skein/local-cluster';
import { Random } from '@skein/simulation';
import { lastingProblems } from '@skein/waiting';
import { clusterProblems } from '../audit';
import { nowMs } from '../clock';
import { ProcessCalls } from '../process-calls';
import { proof, sortedCounts, type Proof } from '../report';
import { inWorld, type ChaosOptions } from '../run';
import type { Dialer } from './dialer-main';
import { Judge } from './judge';
import { Learning } from './learning';
import { randomContainer, randomRule, type Policy, type Rule } from './model';
import { hostIds, networkPath, Scene } from './scene';

export interface PolicyReport {
  readonly passed: boolean;
  readonly seed: number;
  readonly seconds: number;
  readonly changes: Readonly<Record<string, number>>;
  /** By way: the calls that were answered, and those that were refused. */
  readonly calls: Readonly<Record<string, { answered: number; refused: number }>>;
  readonly proofs: readonly Proof[];
}

/** The hidden command of the CLI that runs the dialer. */
const dialerCommand = 'chaos-dialer';
const containersOfHost = 2;
const recoveryMs = 60_000;
const wait = 'wait=20000';

/** A run starts with each of these once. A run of 0 seconds ends after the first few. */
const kindsOfShortestRun = 3;
const kinds = [
  'replace all rules',
  'replace a container',
  'change rules while an agent is dead',
  'add a rule',
  'delete a rule',
  'kill an agent during a change',
  'go through allow and audit',
] as const;

export function runPolicy(options: ChaosOptions): Promise<PolicyReport> {
  const size = { hosts: hostIds.length, managers: 1, replicas: 1, apart: false };
  return inWorld({ ...options, size }, (world) => new Run(options, world).execute());
}

class Run {
  readonly #random: Random;
  readonly #scene: Scene;
  readonly #judge: Judge;
  readonly #learning: Learning;
  readonly #changes = new Map<string, number>();
  readonly #wrongAnswers: string[] = [];
  #policy: Policy = { mode: 'allow', rules: [] };
  #lastNumber = 0;

  constructor(
    private readonly options: ChaosOptions,
    private readonly world: Stack,
  ) {
    const dialer = new ProcessCalls<Dialer>(world.places.startCommand(dialerCommand));
    this.#random = new Random(options.seed);
    this.#scene = new Scene(world, dialer);
    this.#judge = new Judge(this.#scene, dialer, this.#random.fork());
    this.#learning = new Learning(world, this.#scene, dialer);
  }

  async execute(): Promise<PolicyReport> {
    const { seed, seconds, step, fault, at } = this.options;
    step('attaching containers');
    await this.#scene.open();
    for (const host of hostIds) {
      for (let count = 0; count < containersOfHost; count += 1) await this.#addContainer(host);
    }
    await this.#judge.tryAll(this.#policy);
    await this.#setRules(this.#randomRules());
    await this.#setMode('deny');
    step('changing rules and containers');
    const startMs = nowMs();
    const leastRounds = seconds > 0 ? kinds.length : kindsOfShortestRun;
    const spent = (): number => (nowMs() - startMs) / 1_000;
    for (let round = 0; round < leastRounds || spent() < seconds; round += 1) {
      const kind = kinds[round] ?? this.#random.pick(kinds);
      this.#judge.occasion = `change ${round + 1} (${kind})`;
      fault(this.#judge.occasion);
      this.#changes.set(kind, (this.#changes.get(kind) ?? 0) + 1);
      await this.#change(kind);
      await this.#judge.tryAll(this.#policy);
      await this.#judge.explainSome(this.#policy);
      at(Math.min(seconds, Math.round(spent())), seconds, kind);
    }
    const probes = seconds > 0 ? [await this.#probes()] : [];
    if (seconds > 0) step('learning rules from an audit');
    const learned = seconds > 0 ? await this.#learning.proofs() : [];
    const proofs = [
      ...this.#judge.proofs(),
      ...probes,
      ...learned,
      proof(
        'an answer lists exactly the hosts that lack the change',
        'with and without a dead agent',
        this.#wrongAnswers,
      ),
    ];
    const passed = proofs.every(({ held }) => held);
    return {
      passed,
      seed,
      seconds,
      proofs,
      changes: sortedCounts(this.#changes),
      calls: this.#judge.calls,
    };
  }

  /** A restarted agent knows only probes that it has sent under `deny`. */
  async #probes(): Promise<Proof> {
    await this.#withoutAgent('h1', false);
    const all = [...this.#scene.containers.values()];
    const [from, to] = hostIds.map((id) => all.find(({ host }) => host === id)?.name);
    const against = await lastingProblems(async () => {
      const { steps } = await this.world.rest.get(`/v1/explain?network=shop&from=${from}&to=${to}`);
      const found = (steps as { step: string; detail: string; facts: { state?: string } }[]).find(
        ({ step }) => step === 'probe',
      );
      return found?.facts.state === 'ok' ? [] : [found?.detail ?? 'no probe'];
    }, recoveryMs);
    return proof("the hosts' probes pass", 'from h1 to h2', against);
  }

  async #change(kind: (typeof kinds)[number]): Promise<void> {
    const { rules } = this.#policy;
    const host = this.#random.pick(hostIds);
    switch (kind) {
      case 'replace all rules':
        return this.#setRules(this.#randomRules());
      case 'add a rule': {
        const rule = this.#randomRule();
        return this.#make({ rules: [...rules, rule] }, 'POST', `/policy/rules?${wait}`, rule);
      }
      case 'delete a rule': {
        const [gone, ...others] = this.#random.shuffle(rules);
        if (gone === undefined) return;
        return this.#make({ rules: others }, 'DELETE', `/policy/rules?${wait}&names=${gone.name}`);
      }
      case 'replace a container': {
        const all = [...this.#scene.containers.values()].filter((each) => each.host === host);
        const { name } = this.#random.pick(all);
        await this.#judge.forget(name);
        await this.#scene.detach(name);
        return this.#addContainer(host);
      }
      case 'go through allow and audit':
        for (const mode of ['allow', 'audit'] as const) {
          await this.#setMode(mode);
          await this.#judge.tryAll(this.#policy);
        }
        return this.#setMode('deny');
      default:
        return this.#withoutAgent(host, kind === 'kill an agent during a change');
    }
  }

  async #withoutAgent(host: string, isDuring: boolean): Promise<void> {
    const [before, after] = [this.#policy, { ...this.#policy, rules: this.#randomRules() }];
    const send = (waitMs: number) =>
      this.#scene.ask('POST', `${networkPath}/policy?wait=${waitMs}`, { rules: after.rules });
    const kill = () => this.world.kill(`agent-${host}`);
    const killAfterMs = this.#random.int(40);
    await this.#judge.during(after, async () => {
      if (!isDuring) await kill();
      const [{ behind }] = await Promise.all([
        send(500),
        isDuring && delay(killAfterMs).then(kill),
      ]);
      if (!isDuring && !(behind as string[]).includes(host))
        this.#wrongAnswers.push(`${this.#judge.occasion}: the dead host ${host} is not listed`);
      // A busy machine may have delayed the others.
      await this.#untilConfirmed(() => send(300), host);
      if (!isDuring) await this.#judge.tryWithStaleHost(after, { host, policy: before });
      await this.world.start(`agent-${host}`);
      await this.#untilConfirmed(() => send(2_000));
    });
    this.#policy = after;
    // Otherwise balancers would still avoid the host's backends.
    const { cluster, rest } = this.world;
    const problems = await lastingProblems(
      () => clusterProblems(cluster.control, rest),
      recoveryMs,
    );
    if (problems.length > 0) throw new Error(problems.join('; '));
  }

  async #untilConfirmed(send: () => Promise<{ behind: string[] }>, except?: string): Promise<void> {
    const behind = await lastingProblems(
      async () => (await send()).behind.filter((id) => id !== except),
      recoveryMs,
    );
    this.#expectNone(behind);
  }

  #setRules(rules: readonly Rule[]): Promise<void> {
    return this.#make({ rules }, 'POST', `/policy?${wait}`, { rules });
  }

  #setMode(mode: Policy['mode']): Promise<void> {
    return this.#make({ mode }, 'PATCH', `?${wait}`, { policy: mode });
  }

  async #make(
    change: Partial<Policy>,
    method: 'POST' | 'PATCH' | 'DELETE',
    path: string,
    body?: object,
  ) {
    this.#policy = { ...this.#policy, ...change };
    await this.#judge.during(this.#policy, async () => {
      const { behind } = await this.#scene.ask(method, `${networkPath}${path}`, body);
      this.#expectNone(behind);
    });
  }

  async #addContainer(host: string): Promise<void> {
    const name = `c${(this.#lastNumber += 1)}`;
    const container = await this.#scene.prepare(randomContainer(this.#random, name, host));
    await this.#judge.duringAttach(this.#policy, container, async () =>
      this.#expectNone(await this.#scene.attach(container)),
    );
  }

  #expectNone(behind: readonly string[]): void {
    if (behind.length > 0)
      this.#wrongAnswers.push(`${this.#judge.occasion}: ${behind.join()} behind`);
  }

  #randomRules(): Rule[] {
    return Array.from({ length: this.#random.between(4, 14) }, () => this.#randomRule());
  }

  #randomRule(): Rule {
    const rule = randomRule(this.#random, [...this.#scene.containers.keys()], underlayAddress);
    return { name: `r${(this.#lastNumber += 1)}`, ...rule };
  }
}
