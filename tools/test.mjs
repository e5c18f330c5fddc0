// Runs the tests that this machine can run: the fast tests, the files `*.system.test.ts` beside the code, the system tests that share a
// cluster, and the other system tests, two files at a time, and last the files that say `Runs alone:` in a comment. Lists the skipped
// tests, and ends with the line `N passed, N failed, N skipped`.
//
// Files named `*.trial.test.ts` take long. They run only if a path or a name selects tests, as `skein verify all` does.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants, tmpdir } from 'node:os';
import { delimiter, dirname, join, relative } from 'node:path';
import { found } from './setup/programs.mjs';

const root = join(import.meta.dirname, '..');
const jest = [
  '--experimental-vm-modules',
  '--no-warnings',
  createRequire(import.meta.url).resolve('jest/bin/jest'),
];
const work = mkdtempSync(join(tmpdir(), 'skein-test-'));
/** For CI, whose machine must be able to run every test. */
const failsOnSkip = process.argv.includes('--fail-on-skip');
const given = process.argv.slice(2).filter((word) => word !== '--fail-on-skip');
const hasTrials = given.some((word) => !word.startsWith('-'));
/** Jest reports the tests that `-t` leaves out as skipped, although this machine could run them. */
const isSelectedByName = given.some((word) => /^(-t|--testNamePattern)(=|$)/.test(word));
const slowestShown = 10;
const errorLinesShown = 12;
/**
 * The fast tests and most system tests run on the newest supported Node, if `tools/setup/provide.mjs node-26` has unpacked it. The others
 * run on the Node that runs this script, which in CI is the oldest supported one.
 */
const newestNode = found('node-26') ?? process.execPath;

/** Runs a Jest project and returns a result for each file. A crash of Jest counts as one failure. */
function runJest(name, flags, { env = {}, node = process.execPath } = {}) {
  const outputFile = join(work, 'results.json');
  rmSync(outputFile, { force: true });
  const environment = {
    ...process.env,
    PATH: `${dirname(node)}${delimiter}${process.env.PATH}`,
    SKEIN_HOME: root,
    ...env,
  };
  // ./skein builds again for another Node. If a test were the first to call it, the programs of other tests would vanish meanwhile.
  if (name === 'system')
    spawnSync(join(root, 'skein'), ['--version'], { env: environment, stdio: 'ignore' });
  const run = spawnSync(
    node,
    [
      ...jest,
      ...given,
      '--selectProjects',
      name,
      '--passWithNoTests',
      '--json',
      `--outputFile=${outputFile}`,
      ...flags,
    ],
    {
      cwd: root,
      stdio: ['ignore', 'ignore', 'inherit'],
      env: environment,
    },
  );
  // This process cannot handle a signal while it waits, so it would go on with the next phase.
  if (['SIGINT', 'SIGTERM', 'SIGHUP'].includes(run.signal)) {
    rmSync(work, { recursive: true, force: true });
    process.exit(128 + constants.signals[run.signal]);
  }
  if (!existsSync(outputFile)) {
    const text = `Jest ended with ${run.status ?? run.signal}`;
    return [{ path: name, seconds: 0, tests: [], failures: [text] }];
  }
  const { testResults } = JSON.parse(readFileSync(outputFile, 'utf8'));
  return testResults.map(resultOf);
}

/** A file that failed to load has no tests, and counts as one failure. */
function resultOf({ name, startTime, endTime, status, assertionResults: tests }) {
  const failures = tests.filter((one) => one.status === 'failed').map(failureOf);
  if (status === 'failed' && failures.length === 0)
    failures.push('the file failed outside its tests');
  return { path: relative(root, name), seconds: (endTime - startTime) / 1_000, tests, failures };
}

/** The test's name and the start of its error, since a CI may show only the end of a long log. */
function failureOf({ fullName, failureMessages: [message = ''] }) {
  const lines = message.split('\n').filter((line) => line.trim() !== '' && !/^\s+at /.test(line));
  const shown = lines.slice(0, errorLinesShown).map((line) => `    ${line.slice(0, 200)}`);
  return [fullName, ...shown].join('\n');
}

/** The selected system tests, by the phase in which they run. */
function systemPhases() {
  const args = [...jest, ...given, '--selectProjects', 'system', '--listTests', '--json'];
  const listed = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  const phases = { small: [], sharing: [], paired: [], alone: [] };
  for (const path of JSON.parse(listed)) {
    if (!hasTrials && path.includes('.trial.test.')) continue;
    const text = readFileSync(path, 'utf8');
    if (text.includes('// Runs alone:')) phases.alone.push(path);
    else if (path.includes('.system.test.')) phases.small.push(path);
    else phases[text.includes('Stack.shared(') ? 'sharing' : 'paired'].push(path);
  }
  return phases;
}

function runSystemTests(title, paths, workers, options) {
  if (paths.length === 0) return [];
  announce(title);
  const escaped = paths.map((path) => path.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  const others = `--testPathIgnorePatterns=^(?!(${escaped.join('|')})$)`;
  return runJest('system', [`--maxWorkers=${workers}`, '--forceExit', others], options);
}

function announce(title) {
  console.error(`\n● Part ${title} (after ${Math.round(process.uptime())} s)`);
}

const isSkipped = ({ status }) => status === 'pending' || status === 'todo';

/** Prints each reason for skipped tests once, with the files that it concerns. */
function listSkipped(files) {
  const pathsByReason = new Map();
  for (const { path, tests } of files) {
    for (const { fullName } of tests.filter(isSkipped)) {
      const reason = /\[skipped: (.*?)\]/s.exec(fullName)?.[1] ?? fullName;
      pathsByReason.set(reason, [...(pathsByReason.get(reason) ?? []), path]);
    }
  }
  for (const [reason, paths] of pathsByReason)
    console.log(
      `not run here: ${reason}\n    ${paths.length} in ${[...new Set(paths)].join(', ')}`,
    );
}

try {
  const { small, sharing, paired, alone } = systemPhases();
  const onNewest = { node: newestNode };
  const onSharedCluster = { ...onNewest, env: { SKEIN_SHARED_CLUSTER: '1' } };
  announce('1 of 5: fast tests');
  const files = [
    ...runJest('fast', ['--maxWorkers=2'], onNewest),
    ...runSystemTests('2 of 5: sockets and processes', small, 2),
    ...runSystemTests('3 of 5: a shared cluster', sharing, 2, onSharedCluster),
    ...runSystemTests('4 of 5: separate clusters and the kernel', paired, 2, onNewest),
    ...runSystemTests('5 of 5: tests that run alone', alone, 1),
  ];
  const tests = files.flatMap((file) => file.tests);
  const skipped = tests.filter(isSkipped);
  if (!isSelectedByName) listSkipped(files);
  for (const { path, seconds } of files
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, slowestShown))
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);
  for (const { path, failures } of files)
    for (const text of failures) console.log(`failed: ${path}: ${text}`);
  const passed = tests.filter(({ status }) => status === 'passed').length;
  const failures = files.reduce((sum, file) => sum + file.failures.length, 0);
  const hasForbiddenSkips = failsOnSkip && skipped.length > 0;
  if (hasForbiddenSkips) console.log('failed: no test may be skipped here');
  console.log(`${passed} passed, ${failures} failed, ${skipped.length} skipped`);
  process.exitCode = failures === 0 && passed > 0 && !hasForbiddenSkips ? 0 : 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
