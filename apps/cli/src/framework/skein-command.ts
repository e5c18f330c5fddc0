// Commander's `Command` with what most of Skein's commands share: output options, confirmation, examples, and the session with the
// gateway. The code of a command is loaded when it runs, so that help is fast.

import type { Output } from '@skein/cli-output';
import { Command, Option } from 'commander';
import type { Options } from './command-options';
import type { Session } from './session';

/** Gets the session or the output, then the command's arguments, then its options. */
type Handler<First> = (first: First, ...rest: never[]) => Promise<void> | void;
type Load<Name extends string, First = Session> = () => Promise<
  Record<NoInfer<Name>, Handler<First>>
>;

export const ignoredYesText = 'has no effect, since this command does not ask';

export class SkeinCommand extends Command {
  #ignoresYes = false;

  override createCommand(name?: string): SkeinCommand {
    return new SkeinCommand(name);
  }

  /** An option that takes one of these values. */
  choiceOption(
    flags: string,
    description: string,
    values: readonly string[],
    usual?: string,
  ): this {
    return this.addOption(new Option(flags, description).choices(values).default(usual));
  }

  outputOptions(): this {
    return this.option('--json', 'print JSON').option('--no-color', 'print without colors');
  }

  /** For commands that ask for confirmation. */
  yesOption(): this {
    return this.option('-y, --yes', 'do not ask for confirmation; required without a terminal');
  }

  /** Lets a script give `--yes` to every command, whether it asks or not. */
  acceptYes(): void {
    for (const command of this.commands as SkeinCommand[]) command.acceptYes();
    if (this.commands.length > 0 || this.options.some(({ long }) => long === '--yes')) return;
    this.#ignoresYes = true;
    this.option('-y, --yes', ignoredYesText);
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

  /** Like `runs`, for a command that needs no gateway, or finds its own. */
  runsLocally<Name extends string>(load: Load<Name, Output>, name: Name): this {
    return this.#withOptions(async (json, options) => {
      const { Output } = await import('@skein/cli-output');
      await (await load())[name](new Output(json), ...this.#argumentsWith(options));
    });
  }

  /** Like `runs`, for a function that prints a list. `--watch` prints it again when it changes. */
  lists<Name extends string>(load: Load<Name>, name: Name): this {
    if (this.name() === 'list') this.alias('ls');
    this.option('-w, --watch', 'print the list again whenever it changes');
    return this.#withSession(async (session, { watch, ...options }) => {
      const handler = (await load())[name];
      const print = async (shown: Session): Promise<void> =>
        handler(shown, ...this.#argumentsWith(options));
      await (watch === true
        ? (await import('./watch-list')).watchList(session, print)
        : print(session));
    });
  }

  #withSession(run: (session: Session, options: Options) => Promise<void>): this {
    return this.#withOptions(async (json, options) => {
      const { openSession } = await import('./session');
      await run(openSession(json), options);
    });
  }

  /** Adds the output options, unless the command has put them elsewhere in its help. */
  #withOptions(run: (json: boolean, options: Options) => Promise<void>): this {
    if (!this.options.some(({ long }) => long === '--json')) this.outputOptions();
    return this.action(() => {
      const { json, color: _color, ...options } = this.opts<Options>();
      if (this.#ignoresYes) delete options['yes'];
      return run(json === true, options);
    });
  }

  #argumentsWith(options: Options): never[] {
    return [...(this.processedArgs as unknown[]), options] as never[];
  }
}
