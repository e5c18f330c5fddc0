// Starts Jest, and ends it with all its processes when this process gets a signal.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../setup/process.mjs';
import { failedFile, filesOf } from './results.mjs';

const jest = [
  '--experimental-vm-modules',
  '--no-warnings',
  createRequire(import.meta.url).resolve('jest/bin/jest'),
];
/** Against one busy program, a process with this niceness still gets a tenth of a core. */
const backgroundNiceness = 10;

const running = new Set();

// These come before the handlers of ../setup/process.mjs, which would speak of set-up.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.prependListener(signal, () => process.exit(128 + constants.signals[signal]));
process.on('exit', () => {
  for (const { pid } of running) process.kill(-pid, 'SIGTERM');
});

/** Returns the paths of a Jest project's test files that these arguments of Jest select. */
export async function listTests(project, given) {
  const args = [...jest, ...given, '--selectProjects', project, '--listTests', '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  return JSON.parse(stdout).map((path) => relative(root, path));
}

/** Runs these files, and returns a result for each test file. A crash of Jest is one failure. */
export async function runJest({ project, paths, flags, folder, isBackground, searchPath }) {
  const outputFile = join(folder, 'results.json');
  const args = [
    // This pattern takes the batches too, whichever patterns are among the flags.
    '.',
    ...flags,
    ...['--selectProjects', project, '--json', `--outputFile=${outputFile}`],
    ...['--testMatch', ...paths.map((path) => `<rootDir>/${path}`)],
  ];
  // A process group of its own, so that one signal reaches the workers and the programs of tests.
  const child = spawn(process.execPath, [...jest, ...args], {
    cwd: root,
    env: {
      ...process.env,
      PATH: searchPath,
      SKEIN_HOME: root,
    },
    stdio: ['ignore', 'ignore', 'inherit'],
    detached: true,
  });
  running.add(child);
  if (isBackground) lowerPriority(child.pid);
  const [code, signal] = await once(child, 'exit');
  running.delete(child);
  if (!existsSync(outputFile)) return [failedFile(project, `Jest ended with ${code ?? signal}`)];
  return JSON.parse(readFileSync(outputFile, 'utf8')).testResults.flatMap(filesOf);
}

function lowerPriority(pid) {
  setPriority(pid, backgroundNiceness);
  // Most kernels first share the processors among sessions, each of which has its own niceness.
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(backgroundNiceness));
  } catch {
    // This kernel has no such groups, or allows only root to change them so often.
  }
}
