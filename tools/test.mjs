// Runs every test that this machine can run: the fast tests in parallel, then the system tests that share a cluster, then the other system
// tests, two at a time where that is safe. Lists the skipped tests, and ends with the line `N passed, N failed, N skipped`.
//
// With `--retry`, or in CI, up to three failed system test files run once more, since real processes can time out on a busy machine. A
// test that passes then is reported as flaky and should be fixed. Fast tests are deterministic and are never repeated.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, relative } from 'node:path';
import { found } from './setup/programs.mjs';

const root = join(import.meta.dirname, '..');
const jest = createRequire(import.meta.url).resolve('jest/bin/jest');
const work = mkdtempSync(join(tmpdir(), 'skein-test-'));
const given = process.argv.slice(2).filter((word) => word !== '--retry');
const retries = process.argv.includes('--retry') || process.env.CI === 'true';
/** Jest reports the tests that `-t` leaves out as skipped, although this machine could run them. */
const isSelectedByName = given.some((word) => /^(-t|--testNamePattern)(=|$)/.test(word));
const maxRetriedFiles = 3;
/**
 * System tests below test/ that can run in parallel with one other. They use their own namespaces, folders and ports, do not inspect the
 * whole machine, and assert no measurements. All other system tests run alone.
 */
const parallelSafe = [
  'authority/',
  // bench.test.ts checks the machine for leftovers.
  'bench/(?!bench\\.)',
  'compatibility/',
  'consensus/',
  // large.test.ts measures how fast the page is drawn.
  'dashboard/(?!large\\.)',
  'deploy/(?!compose\\.)',
  'disk/',
  // engines.test.ts checks the machine for leftovers.
  'docker/(?!engines\\.)',
  'docs/',
  'etcd-api/',
  'gateway/',
  'ipam/',
  'kernel/',
  'leases/',
  'messaging/',
  'registry/',
  'shells/',
  'stack/',
  'store/',
  // The SQLite addon of an old build is compiled for the Node that runs this.
  'upgrade/(?!rolling\\.)',
];
const slowestShown = 10;
/**
 * The parallel tests and their services run on the newest supported Node, if `tools/setup/provide.mjs node-26` has unpacked it. The others
 * run on the Node that runs this script, which in CI is the oldest supported one.
 */
const newestNode = found('node-26') ?? process.execPath;

/** Runs a Jest project and returns a result for each file. If Jest crashes, returns one result without a path. */
function runJest(name, args, flags, { env = {}, node = process.execPath } = {}) {
  const outputFile = join(work, 'results.json');
  rmSync(outputFile, { force: true });
  const run = spawnSync(
    node,
    [
      '--experimental-vm-modules',
      '--no-warnings',
      jest,
      ...args,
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
      env: {
        ...process.env,
        PATH: `${dirname(node)}${delimiter}${process.env.PATH}`,
        SKEIN_HOME: root,
        ...env,
      },
    },
  );
  if (!existsSync(outputFile)) {
    const text = `${name}: Jest ended with ${run.status ?? run.signal}`;
    return [{ path: null, seconds: 0, tests: [], failures: new Map([[text, text]]) }];
  }
  const { testResults } = JSON.parse(readFileSync(outputFile, 'utf8'));
  return testResults.map((result) => ({ ...resultOf(result), node }));
}

/** A file that failed to load has no tests, and counts as one failure. */
function resultOf({ name, startTime, endTime, status, message, assertionResults: tests }) {
  const failed = tests.filter((one) => one.status === 'failed');
  const failures = new Map(failed.map((one) => [one.fullName, one.failureMessages.join('\n')]));
  const path = relative(root, name);
  if (status === 'failed' && failures.size === 0) failures.set(path, message);
  return { path, seconds: (endTime - startTime) / 1_000, tests, failures };
}

const hasFailed = ({ failures }) => failures.size > 0;

/** Repeats the failed files. Returns the last result of each file, and the tests that passed only the second time. */
function runAgain(files) {
  const flaky = new Map();
  const again = files.map((file) => {
    if (!hasFailed(file)) return file;
    console.log(`failed, and is run once more: ${file.path}`);
    const [second] = runJest('system', ['--runTestsByPath', file.path], systemFlags, {
      node: file.node,
    });
    if (second === undefined) return file;
    for (const [test, text] of file.failures) if (passedIn(second, test)) flaky.set(test, text);
    // A failed test that is now missing or skipped still counts as failed.
    for (const [test, text] of file.failures)
      if (!flaky.has(test) && !second.failures.has(test)) second.failures.set(test, text);
    return { ...second, seconds: file.seconds + second.seconds };
  });
  return { files: again, flaky };
}

/** `test` is the name of a test, or the path of a file that failed to load. */
const passedIn = ({ path, tests, failures }, test) =>
  test === path
    ? failures.size === 0 && tests.length > 0
    : !failures.has(test) &&
      tests.some(({ fullName, status }) => fullName === test && status === 'passed');

const indented = (text) => text.replaceAll(/^/gm, '    ');
const systemFlags = ['--runInBand', '--forceExit'];
const pairFlags = ['--maxWorkers=2', '--forceExit'];
const escapeRegExp = (path) => path.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
/** Runs the system tests that do not match `leftOut`. Skips Jest if there are none, since its start takes a second. */
function runSystemTests(leftOut, flags, options) {
  if (systemFiles.every((path) => new RegExp(`^${leftOut}`).test(path))) return [];
  // This option replaces the project's own patterns, so test/repository is repeated here.
  const patterns = [`^${escapeRegExp(root)}/${leftOut}`, '/test/repository/'];
  const ignoring = patterns.map((each) => `--testPathIgnorePatterns=${each}`);
  return runJest('system', given, [...flags, ...ignoring], options);
}
const isParallelSafe = `test/(?:${parallelSafe.join('|')})`;
const systemFiles = readdirSync(join(root, 'test'), { recursive: true })
  .map((name) => `test/${name}`)
  .filter((path) => /\.test\.\w+$/.test(path) && !path.startsWith('test/repository/'));
/** Files that reuse the cluster of earlier files. */
const sharing = systemFiles
  .filter((path) => readFileSync(join(root, path), 'utf8').includes('Stack.shared('))
  .map(escapeRegExp)
  .join('|');
const isSharing = `(?:${sharing})$`;

try {
  const fast = runJest('fast', given, ['--maxWorkers=2']);
  const first = [
    ...runSystemTests(`(?!${isSharing})`, pairFlags, { env: { SKEIN_SHARED_CLUSTER: '1' } }),
    ...runSystemTests(`(?:${isSharing}|(?!${isParallelSafe}))`, pairFlags, { node: newestNode }),
    ...runSystemTests(`(?:${isSharing}|${isParallelSafe})`, systemFlags),
  ];
  const failed = first.filter(hasFailed);
  const isRunAgain =
    retries && failed.length <= maxRetriedFiles && failed.every(({ path }) => path !== null);
  const { files: system, flaky } = isRunAgain
    ? runAgain(first)
    : { files: first, flaky: new Map() };
  const files = [...fast, ...system];
  const tests = files.flatMap((file) => file.tests);
  const skipped = tests.filter(({ status }) => status === 'pending' || status === 'todo');
  if (!isSelectedByName)
    for (const { fullName } of skipped) console.log(`not run here: ${fullName}`);
  for (const { path, failures } of files)
    if (path === null) for (const text of failures.keys()) console.log(text);
  for (const [test, text] of flaky) console.log(`flaky: ${test}\n${indented(text)}`);
  for (const { path, seconds } of files
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, slowestShown))
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);
  const passed = tests.filter(({ status }) => status === 'passed').length;
  const failures = files.reduce((sum, file) => sum + file.failures.size, 0);
  console.log(`${passed} passed, ${failures} failed, ${skipped.length} skipped`);
  process.exitCode = failures === 0 && passed > 0 ? 0 : 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
