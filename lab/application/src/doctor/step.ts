// Puts the hosts into one broken state after the other. Each time, `skein doctor` must name the
// cause, and must be content after the commands that it has printed.

import { advised, commandsIn, isStep } from '@skein/advice';
import { SkeinError } from '@skein/contracts';
import { demand, demandEqual, soon } from '../checks';
import { addressOf, hostIds, type HostId } from '../hosts';
import type { Findings, Operator, Step } from '../step';
import {
  brokenStates,
  commandLine,
  removeWorker,
  worker,
  type BrokenState,
  type Place,
} from './states';
import type { AdvisedState } from './warnings';

/** Idle hosts probe their paths twice a minute, and a host that was down several times is held back. */
const noticeMs = 180_000;

interface Cause {
  readonly state: string;
  readonly problem?: string;
  readonly hosts?: readonly string[];
}

interface Report {
  readonly ok: boolean;
  readonly causes: readonly Cause[];
  readonly findings: readonly { readonly detail: string }[];
}

/** One broken state, with the slowest answer of `doctor` in it. */
class Visit {
  slowestSeconds = 0;
  readonly done: string[] = [];

  constructor(private readonly operator: Operator) {}

  async ask(place: Place, options = ''): Promise<{ code: number; stdout: string }> {
    const { host, prefix } = commandLine(place);
    const startedAt = performance.now();
    const outcome = await this.operator.hosts.try(host, `${prefix}skein doctor ${options}`);
    const seconds = Math.round((performance.now() - startedAt) / 100) / 10;
    this.slowestSeconds = Math.max(this.slowestSeconds, seconds);
    return outcome;
  }

  async report(place: Place): Promise<Report> {
    const { code, stdout } = await this.ask(place, '--json');
    const report = JSON.parse(stdout) as Report;
    demandEqual('the exit code', String(code), report.ok ? '0' : '5');
    return report;
  }

  /** Does what the lines below the first cause say. */
  async follow(place: Place, printed: string): Promise<void> {
    const [, ...lines] = printed.split('\n');
    const steps = lines.slice(
      0,
      lines.concat('').findIndex((line) => !line.startsWith('  → ')),
    );
    demand(steps.length > 0, `doctor prints no remedy: ${printed}`);
    for (const step of steps) {
      this.done.push(step.slice(4));
      const [, machine] = /→ start the machine (\S+)$/.exec(step) ?? [];
      const [, named, command = ''] = /→ run(?: on (\S+))?: (.+)$/.exec(step) ?? [];
      const there = named === undefined ? place : hostOf(named);
      if (machine !== undefined) await this.operator.hosts.boot(hostOf(machine));
      else if (command === 'skein doctor') await this.follow(there, (await this.ask(there)).stdout);
      else await this.#run(there, command);
    }
  }

  /** The hosts have no SSH server, so the step carries the output from one to the other. */
  async #run(place: Place, command: string): Promise<void> {
    const { hosts } = this.operator;
    const { host, prefix } = commandLine(place);
    const [, remote, first = '', second] = /^ssh root@(\S+) (.+) \| (.+)$/.exec(command) ?? [];
    if (remote === undefined) await hosts.on(host, prefix + command);
    else
      await hosts.on(
        host,
        `${prefix}${second} <<'END'\n${await hosts.on(hostOf(remote), first)}\nEND`,
      );
  }
}

function hostOf(name: string): HostId {
  const host = ([...hostIds, worker] as const).find((each) =>
    [each, addressOf(each)].includes(name),
  );
  demand(host !== undefined, `doctor names '${name}', which is no host`);
  return host;
}

const statedProblems = brokenStates.flatMap((state) => ('problem' in state ? state.problem : []));

/** A state may also cause warnings that are true, such as a lowered MTU in another network. */
const problemsIn = ({ causes }: Report): string =>
  causes
    .filter(({ state, problem = '' }) => state === 'broken' || statedProblems.includes(problem))
    .map(({ problem }) => problem)
    .join(', ');

async function visit(operator: Operator, state: BrokenState, { saw }: Findings): Promise<void> {
  const { title, askedOn: places, problem, names = [], isWarning = false } = state;
  const doctor = new Visit(operator);
  const untilFound = (place: Place, wanted: string, ok: boolean): Promise<void> =>
    soon(async () => {
      const report = await doctor.report(place);
      const causes = JSON.stringify(report.causes, (key, value: unknown) =>
        key === 'consequences' ? undefined : value,
      );
      demand(
        problemsIn(report) === wanted && report.ok === ok,
        `expected ${wanted || 'no problem'} on ${place}, found ${causes}`,
      );
    }, noticeMs);
  await state.cause(operator);
  for (const place of places.toReversed()) await untilFound(place, problem, isWarning);
  const printed = await soon(async () => {
    const { stdout } = await doctor.ask(places[0]);
    const [first = ''] = stdout.split('\n');
    const isNamed = (name: string): boolean =>
      [name, name.replace(/^h/, '192.0.2.')].some((each) => first.includes(each));
    const crosses = stdout.split('✘').length - 1;
    demand(names.every(isNamed) && crosses === (isWarning ? 0 : 1), `doctor prints: ${stdout}`);
    // A warning of the state before may stand first for some seconds.
    demand(stdout.split('\n')[1]?.startsWith('  → ') === true, `doctor prints: ${stdout}`);
    return stdout;
  });
  const seconds = doctor.slowestSeconds;
  // From here on, hosts may boot on the processors that the machine of `doctor` shares with them.
  await doctor.follow(places[0], printed);
  for (const step of state.steps ?? []) advised(step, doctor.done.join('\n'));
  for (const place of places) await untilFound(place, '', true);
  await state.tidy?.(operator);
  const later =
    doctor.slowestSeconds > seconds ? ` (${doctor.slowestSeconds} s in the repair)` : '';
  saw(`${title}: ${problem} within ${seconds} s${later}; ${doctor.done.join('; ')}`);
}

async function heed(operator: Operator, state: AdvisedState, { saw }: Findings): Promise<void> {
  const { title, host, env = '', advice, values, follow } = state;
  const [first] = advice;
  const printed = async (): Promise<string> => {
    const { stdout } = await operator.hosts.try(host, `${env} skein doctor --json`);
    return (JSON.parse(stdout) as Report).findings.map(({ detail }) => detail).join('\n');
  };
  const commandsOf = (text: string) => commandsIn(text).filter((line) => isStep(first, line));
  await state.cause(operator);
  const command = await soon(async () => {
    const text = await printed();
    const commands = commandsOf(text);
    demand(commands.length >= advice.length, `doctor prints: ${text}`);
    if (advice.length > 1) demandEqual('the commands', String(new Set(commands).size), '1');
    return advised(first, text, values);
  }, noticeMs);
  await (follow?.(operator, command) ?? operator.hosts.on(host, command));
  await soon(
    async () => demandEqual('the advice', commandsOf(await printed()).join(), ''),
    noticeMs,
  );
  await state.tidy?.(operator);
  saw(`${title}: ${command}`);
}

const doctorStep = (states: typeof brokenStates): Step => ({
  name: 'doctor',
  title: 'break the cluster in many ways, and do what doctor says',
  // Its remedies are for the hosts of `skein init`, and a Swarm would not outlive the states.
  isFor: ({ adopt, swarm }) => !adopt && !swarm,
  rate: 1,
  interrupts: true,
  run: async (operator, findings) => {
    // Each state begins with the healthy cluster that the one before has left.
    for (const state of states) {
      const visiting =
        'advice' in state ? heed(operator, state, findings) : visit(operator, state, findings);
      await visiting.catch((thrown: unknown) => {
        if (thrown instanceof Error) thrown.message = `${state.title}: ${thrown.message}`;
        // A warning that stays does not disturb the later states.
        if (!('advice' in state) || thrown instanceof SkeinError) throw thrown;
        findings.failed(String(thrown));
      });
    }
    return [];
  },
  tidy: async (operator) => {
    await operator.hosts.bootAgain(...hostIds);
    await removeWorker(operator);
  },
});

export const doctor = doctorStep(brokenStates);
