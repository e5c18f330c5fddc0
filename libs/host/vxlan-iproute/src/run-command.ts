// Runs a command with text as its input and returns its output. The arguments are a list and are never interpreted by
// a shell.

import { CommandShell, type CommandOutcome } from './command-shell';
import { startProcess } from './start-process';

/** Commands of iproute2 take milliseconds. One that hangs waits for a kernel lock held by another process. */
export const commandTimeoutMs = 15_000;

/** For longer input, reading it in the shell would take longer than starting a process. */
const longestForShell = 32 * 1_024;
/** Commands that run at the same time. More would only wait for the kernel's global lock. */
const maxShells = 6;
const idle: CommandShell[] = [];
const waiting: (() => void)[] = [];
let busy = 0;

/** Never rejects: if a command can't be started, that is an outcome too. */
export async function runCommand(argv: readonly string[], input: string): Promise<CommandOutcome> {
  if (argv.length === 0) throw new Error('a command is missing');
  try {
    if (input.length > longestForShell) return await startCommand(argv, input);
    return await inShell(argv, input);
  } catch (thrown) {
    return { exitCode: 127, stdout: '', stderr: String(thrown) };
  }
}

async function inShell(argv: readonly string[], input: string): Promise<CommandOutcome> {
  if (busy >= maxShells) await new Promise<void>((resolve) => void waiting.push(resolve));
  else busy += 1;
  try {
    const shell = openShell();
    const outcome = await shell.run(argv, input, commandTimeoutMs);
    if (shell.isOpen) idle.push(shell);
    return outcome;
  } finally {
    const next = waiting.shift();
    if (next === undefined) busy -= 1;
    else next();
  }
}

/** The most recently used shell, or a new one. Throws if no process can be started. */
function openShell(): CommandShell {
  for (let shell = idle.pop(); shell !== undefined; shell = idle.pop()) {
    if (shell.isOpen) return shell;
  }
  return new CommandShell();
}

/**
 * Starts the command as a child of this process. `cat` passes the input, because Node gives a child a socket, and some
 * releases of nftables read only pipes and files.
 */
function startCommand(argv: readonly string[], input: string): Promise<CommandOutcome> {
  return new Promise((resolve) => {
    const child = startProcess('sh', ['-c', 'cat | "$@"', 'sh', ...argv]);
    const stdout: Buffer[] = [];
    const stderr: Buffer[] = [];
    const kill = (): void => void (child.pid !== undefined && process.kill(-child.pid, 'SIGKILL'));
    const timer = setTimeout(kill, commandTimeoutMs);
    const finish = (exitCode: number, extra = ''): void => {
      clearTimeout(timer);
      resolve({
        exitCode,
        stdout: Buffer.concat(stdout).toString('utf8'),
        stderr: Buffer.concat(stderr).toString('utf8') + extra,
      });
    };
    child.stdout.on('data', (part: Buffer) => stdout.push(part));
    child.stderr.on('data', (part: Buffer) => stderr.push(part));
    child.on('error', (fault) => finish(127, fault.message));
    child.on('close', (code, signal) => finish(code ?? 128, signal === null ? '' : signal));
    child.stdin.end(input);
  });
}

/** Calls `work` for each item, for at most `limit` at the same time. */
export async function forEachLimited<Item>(
  items: Iterable<Item>,
  limit: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const rest = [...items];
  const worker = async (): Promise<void> => {
    for (let item = rest.shift(); item !== undefined; item = rest.shift()) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(limit, rest.length) }, worker));
}
