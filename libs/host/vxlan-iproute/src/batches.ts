// Runs all changes by `ip`, `bridge` and `nft`, many commands in one process. Each command belongs to a change, so a
// failure is reported only for that change. Uses a process that is already running in the namespace if there is one,
// otherwise one that ends with its batch.

import type { Change, KernelFault } from '@skein/vxlan';
import { runCommand } from './run-command';
import { ShellPool } from './shell-pool';
import { stayingCommands, StayingProcess, type Tool } from './staying-process';

export interface BatchLine {
  readonly text: string;
  readonly change: Change;
  /**
   * True: ignore a failure, for something that may already be deleted. An expression: ignore only messages that match
   * it.
   */
  readonly mayFail: boolean | RegExp;
  /** In a sandbox: if this line fails, the other lines of its change are not run. */
  readonly isRequired?: true;
}

export interface BatchFault {
  readonly change: Change;
  readonly message: string;
  /** Index of the line. Absent if the whole batch failed. */
  readonly at?: number;
}

/** The host's own namespace, or an existing one. */
export type ExistingPlace =
  { readonly at: 'host' } | { readonly at: 'existing'; readonly path: string };

/** Or a namespace that the command itself creates. */
export type Place = ExistingPlace | { readonly at: 'new'; readonly path: string };

function keyOfPlace(place: ExistingPlace): string {
  return place.at === 'host' ? 'host' : place.path;
}

/** `entered` is false if the namespace could not be entered: then nothing was changed. */
export interface BatchOutcome {
  readonly entered: boolean;
  readonly faults: readonly BatchFault[];
}

export function inPlace(place: Place, command: readonly string[]): string[] {
  switch (place.at) {
    case 'host':
      return [...command];
    case 'existing':
      return ['nsenter', `--net=${place.path}`, '--', ...command];
    case 'new':
      return ['unshare', `--net=${place.path}`, '--', ...command];
  }
}

export function line(
  change: Change,
  tokens: readonly string[],
  options: { readonly mayFail?: boolean | RegExp } = {},
): BatchLine {
  for (const token of tokens) assertToken(token);
  return { text: tokens.join(' '), change, mayFail: options.mayFail ?? false };
}

/** A faster `line` for forwarding rows, of which a share has very many: only the two tokens are checked. */
export function rowLine(change: Change, text: string, ...tokens: string[]): BatchLine {
  tokens.forEach(assertToken);
  return { text, change, mayFail: false };
}

/** Rejects everything that a batch would treat as a separator, a quote, a comment or an option. */
function assertToken(token: string): void {
  if (!/^[A-Za-z0-9/][A-Za-z0-9_.:/-]{0,299}$/.test(token)) {
    throw new Error(`'${token}' can't be part of a command`);
  }
}

/**
 * Number of namespaces with running processes: the most recently used ones. The three processes of a namespace use
 * less than 1 MB together.
 */
const maxPlaces = 8;
/** The rules of about ten ports. At its prompt nft takes 2 ms for each KB, so a process of its own is faster for more. */
const maxPromptCharacters = 12_000;

export class Batches {
  /** By namespace, then by tool. The most recently used namespace is last. */
  readonly #staying = new Map<string, Map<Tool, StayingProcess>>();
  readonly #spares = new ShellPool();

  async run(
    tool: 'ip' | 'bridge',
    place: Place,
    lines: readonly BatchLine[],
  ): Promise<BatchOutcome> {
    const known = place.at === 'new' ? undefined : this.#known(tool, place);
    if (known === undefined) return runBatch(tool, place, lines);
    if (lines.length === 0) return { entered: true, faults: [] };
    const { isDone, said, entered, before } = await known.run(textOf(lines), lines.length);
    if (!isDone) {
      const message = said.trim() || `${tool} ended early`;
      return { entered, faults: lines.map(({ change }) => ({ change, message })) };
    }
    const failures = [...failedLines(said)].map(([at, text]) => [at - before, text] as const);
    // The message for the end mark belongs to no line.
    const faults = faultsOf(lines, new Map(failures));
    // The process may remember an outdated index of a device.
    if (faults.length > 0) void known.end();
    return { entered: true, faults };
  }

  /**
   * Runs a script as one transaction. Returns the error message of nft, or null. `isWhole`: the script writes whole
   * tables.
   */
  async nft(place: ExistingPlace, script: string, isWhole: boolean): Promise<string | null> {
    const line = script.trim().split('\n').join('; ');
    if (line === '') return null;
    // Long scripts are read from a file, not at a prompt.
    const isLong = isWhole || line.length > maxPromptCharacters;
    const known = isLong ? undefined : this.#known('nft', place);
    if (known !== undefined) {
      const { isDone, said } = await known.run(`${line}\n`, 1);
      if (isDone) return said.trim() === '' ? null : said.trim();
      // Some builds of nft don't read commands from a pipe.
    }
    const { exitCode, stderr } = await runCommand(inPlace(place, ['nft', '-f', '-']), script);
    return exitCode === 0 ? null : stderr.trim();
  }

  /** Keeps processes of these tools running in the namespace. If none can be started, batches work without them. */
  keep(place: ExistingPlace, tools: readonly Tool[]): void {
    if (tools.length === 0) return;
    const key = keyOfPlace(place);
    const processes = this.#staying.get(key) ?? new Map<Tool, StayingProcess>();
    this.#staying.delete(key);
    this.#staying.set(key, processes);
    this.#endOldest();
    try {
      for (const tool of tools) {
        if (processes.get(tool)?.isOpen !== true) this.#start(tool, place, processes);
      }
    } catch {
      return;
    }
  }

  /** Whether one of the processes has used this device. */
  hasMet(place: ExistingPlace, device: string): boolean {
    return this.#in(place).some((each) => each.hasMet(device));
  }

  /** Ends the processes in this namespace, and resolves when they have ended. */
  async end(place: ExistingPlace): Promise<void> {
    await Promise.all(this.#in(place).map((each) => each.end()));
  }

  #in(place: ExistingPlace): StayingProcess[] {
    return [...(this.#staying.get(keyOfPlace(place))?.values() ?? [])];
  }

  #known(tool: Tool, place: ExistingPlace): StayingProcess | undefined {
    const known = this.#staying.get(keyOfPlace(place))?.get(tool);
    return known?.isOpen === true ? known : undefined;
  }

  #start(tool: Tool, place: ExistingPlace, processes: Map<Tool, StayingProcess>): void {
    const key = keyOfPlace(place);
    const child = this.#spares.start(inPlace(place, stayingCommands[tool]));
    const started: StayingProcess = new StayingProcess(tool, child, () => {
      if (processes.get(tool) === started) processes.delete(tool);
      if (processes.size === 0 && this.#staying.get(key) === processes) this.#staying.delete(key);
    });
    processes.set(tool, started);
  }

  #endOldest(): void {
    if (this.#staying.size <= maxPlaces) return;
    const [oldest] = this.#staying.values();
    for (const each of oldest?.values() ?? []) void each.end();
  }
}

async function runBatch(
  tool: 'ip' | 'bridge',
  place: Place,
  lines: readonly BatchLine[],
  flags: readonly string[] = ['-force'],
): Promise<BatchOutcome> {
  if (lines.length === 0 && place.at !== 'new') return { entered: true, faults: [] };
  const outcome = await runCommand(inPlace(place, [tool, ...flags, '-batch', '-']), textOf(lines));
  if (outcome.exitCode === 0) return { entered: true, faults: [] };
  const failures = failedLines(outcome.stderr);
  if (failures.size === 0) {
    const message = outcome.stderr.trim() || `${tool} ended with ${outcome.exitCode}`;
    const entered = !/^(nsenter|unshare):/m.test(outcome.stderr);
    return { entered, faults: lines.map(({ change }) => ({ change, message })) };
  }
  return { entered: true, faults: faultsOf(lines, failures) };
}

/**
 * Runs `ip` in a sandbox, which may have interfaces of other programs. It stops at each failure, so that the lines for an interface that
 * could not be created do not change another one of that name.
 */
export async function runInSandbox(
  path: string,
  lines: readonly BatchLine[],
): Promise<BatchOutcome> {
  const { entered, faults } = await runBatch('ip', { at: 'existing', path }, lines, []);
  const [{ at } = {}] = faults;
  if (at === undefined) return { entered, faults };
  const failed = lines[at];
  const skipped = failed?.isRequired === true ? failed.change : undefined;
  const rest = lines.slice(at + 1).filter(({ change }) => change !== skipped);
  return { entered, faults: [...faults, ...(await runInSandbox(path, rest)).faults] };
}

/** The lines as the tool reads them. */
function textOf(lines: readonly BatchLine[]): string {
  let text = '';
  for (const each of lines) text += `${each.text}\n`;
  return text;
}

/** The failures that count, from messages by line number, starting at 1. */
function faultsOf(
  lines: readonly BatchLine[],
  failures: ReadonlyMap<number, string>,
): BatchFault[] {
  const faults: BatchFault[] = [];
  for (const [number, message] of failures) {
    const failed = lines[number - 1];
    if (failed === undefined || isNone(message, failed.mayFail)) continue;
    faults.push({ change: failed.change, message: `${message} (${failed.text})`, at: number - 1 });
  }
  return faults;
}

function isNone(message: string, mayFail: boolean | RegExp): boolean {
  return typeof mayFail === 'boolean' ? mayFail : mayFail.test(message);
}

/** Messages by line number, starting at 1. The tools print `RTNETLINK answers: …`, then `Command failed -:3`. */
export function failedLines(stderr: string): Map<number, string> {
  const failures = new Map<number, string>();
  let message: string[] = [];
  for (const text of stderr.split('\n')) {
    const failed = /^Command failed -:(\d+)$/.exec(text);
    if (failed === null) {
      if (text.trim() !== '') message.push(text.trim());
      continue;
    }
    failures.set(Number(failed[1]), message.join('; ') || 'refused');
    message = [];
  }
  return failures;
}

export function programFailed(change: Change, message: string): KernelFault {
  return { change, code: 'program_failed', message };
}

/** Reports at most one fault for each change, since a change can have several lines. */
export function report(
  found: readonly BatchFault[],
  faults: KernelFault[],
  code: KernelFault['code'] = 'program_failed',
): void {
  const told = new Set(faults.map(({ change }) => change));
  for (const { change, message } of found) {
    if (told.has(change)) continue;
    told.add(change);
    faults.push({ change, code, message });
  }
}
