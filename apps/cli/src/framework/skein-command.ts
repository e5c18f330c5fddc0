// Commander's `Command` with what most of Skein's commands share: output options, confirmation, examples, and the session with the
// gateway. The code of a command is loaded when it runs, so that help is fast.

import { Command } from 'commander';
import type { Options } from './command-options';
import type { Session } from './session';

/** Gets the session, then the command's arguments, then its options. */
type Handler = (session: Session, ...rest: never[]) => Promise<void>;
type Load<Name extends string> = () => Promise<Record<NoInfer<Name>, Handler>>;

export class SkeinCommand extends Command {
  override createCommand(name?: string): SkeinCommand {
    return new SkeinCommand(name);
  }

  outputOptions(): this {
    return this.option('--json', 'print JSON').option('--no-color', 'print without colors');
  }

  /** For commands that ask for confirmation. */
  yesOption(): this {
    return this.option('-y, --yes', 'do not ask for confirmation; required without a terminal');
  }

  examples(...lines: string[]): this {
    return this.addHelpText('after', `\nExamples:\n${lines.map((line) => `  ${line}`).join('\n')}`);
  }

  /** Runs the function `name` of the loaded module. */
  runs<Name extends string>(load: Load<Name>, name: Name): this {
    return this.#withSession(async (session, options) => {
      await (await load())[name](session, ...this.#argumentsWith(options));
    });
  }

  /** Like `runs`, for a function that prints a list. With `--watch` it prints the list again when it changes. */
  lists<Name extends string>(load: Load<Name>, name: Name): this {
    this.option('-w, --watch', 'print the list again whenever it changes');
    return this.#withSession(async (session, { watch, ...options }) => {
      const handler = (await load())[name];
      const print = (shown: Session): Promise<void> =>
        handler(shown, ...this.#argumentsWith(options));
      await (watch === true
        ? (await import('./watch-list')).watchList(session, print)
        : print(session));
    });
  }

  #withSession(run: (session: Session, options: Options) => Promise<void>): this {
    return this.outputOptions().action(async () => {
      const { json, color: _color, ...options } = this.opts<Options>();
      const { openSession } = await import('./session');
      await run(openSession(json === true), options);
    });
  }

  #argumentsWith(options: Options): never[] {
    return [...(this.processedArgs as unknown[]), options] as never[];
  }
}
