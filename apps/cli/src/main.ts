// The `skein` command. Parses the command line, runs the command, and converts errors to messages and exit codes.

import { runMain } from '@skein/telemetry';
import { stderr, stdout } from '@skein/machine';
import { CommanderError } from 'commander';
import { isUsageFault, refuseByThrowing } from './output/usage';
import { makeProgram } from './program';
import { demandUtf8Arguments } from './framework/utf8-arguments';

const usageExit = 2;

stdout.on('error', (error: NodeJS.ErrnoException) => {
  // The reader of the output has exited, for example `head`.
  if (error.code === 'EPIPE') process.exit(0);
  stderr.line(`error: Cannot write the output: ${error.message}`);
  process.exit(1);
});

/** Resolves when the command has ended. */
export const finished = runMain(main);

async function main(): Promise<void> {
  const json = process.argv.includes('--json');
  const program = makeProgram(process.argv[2]);
  refuseByThrowing(program, json);

  try {
    demandUtf8Arguments();
    if (/^(-v|--version)$/.test(process.argv.slice(2).find((word) => word !== '--json') ?? '')) {
      (await import('./framework/version')).printVersion(json);
    } else {
      await program.parseAsync(process.argv);
    }
  } catch (thrown) {
    if (thrown instanceof CommanderError && !(json && isUsageFault(thrown))) {
      process.exitCode = isUsageFault(thrown) ? usageExit : 0;
    } else {
      const { reportFailure } = await import('./output/failure');
      const { usageError } = await import('./output/usage-error');
      process.exitCode = reportFailure(usageError(thrown), json);
    }
  }
}
