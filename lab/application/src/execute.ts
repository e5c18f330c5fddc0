// Runs a program to its end.

import { execFile } from 'node:child_process';

export interface Outcome {
  readonly command: string;
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ExecuteOptions {
  readonly signal: AbortSignal;
  readonly env?: NodeJS.ProcessEnv;
  readonly timeoutMs?: number;
}

const defaultTimeoutMs = 300_000;

/** Rejects only if `signal` aborts. */
export function execute(
  [program = '', ...args]: readonly string[],
  { signal, env, timeoutMs: timeout = defaultTimeoutMs }: ExecuteOptions,
): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const options = { signal, env, timeout, killSignal: 'SIGKILL', maxBuffer: 2 ** 26 } as const;
    execFile(program, args, options, (error, stdout, stderr) => {
      if (signal.aborted) return reject(signal.reason);
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
      const command = args.at(-1) ?? program;
      const errors = [stderr.trim() || (error?.message ?? '')];
      if (error?.killed === true)
        errors.push(`The trial killed this command after ${timeout / 1_000} s.`);
      resolve({ command, code, stdout: stdout.trim(), stderr: errors.join('\n') });
    }).stdin?.end();
  });
}

/** Returns the output. Throws if the program has failed. */
export function succeeded({ command, code, stdout, stderr }: Outcome): string {
  if (code !== 0) throw new Error(`'${command}' ended with ${code}: ${stdout}\n${stderr}`.trim());
  return stdout;
}
