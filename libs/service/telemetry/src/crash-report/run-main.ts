// Takes the place of `await` at the top of a program, which the bundles do not support.

/** Node's own exit code for an `await` that can never finish. */
const unfinishedExit = 13;

/** Runs `main`. If the process runs out of work before `main` has finished, it fails instead of reporting success. */
export async function runMain(main: () => Promise<void>): Promise<void> {
  const fail = (): void => void (process.exitCode ??= unfinishedExit);
  process.once('beforeExit', fail);
  await main();
  process.off('beforeExit', fail);
}
