// The progress of `init`, `join` and `leave` on standard error: a line for each step, with a spinner while it runs.

import { colors, type Output } from '@skein/cli-output';
import { stderr } from '@skein/machine';

export class Steps {
  /** For `--json`, which prints no progress. */
  readonly warnings: string[] = [];

  constructor(readonly out: Output) {}

  /** `done` gives the line for the finished step. */
  async run<T>(what: string, work: Promise<T>, done: (result: T) => string): Promise<T> {
    const result = await this.out.progress(what, work);
    this.done(done(result));
    return result;
  }

  done(text: string): void {
    this.note(`${colors.green('✔')} ${text}`);
  }

  warn(text: string): void {
    this.warnings.push(text);
    this.note(`${colors.yellow('!')} ${text}`);
  }

  /** It may be called while a spinner is on the line. */
  note(text: string): void {
    if (!this.out.json) stderr.replaceLine('');
    this.out.note(text);
  }
}
