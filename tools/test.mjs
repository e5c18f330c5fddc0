// Runs the tests that this machine can run, lists the skipped ones, and ends with the line
// `N passed, N failed, N skipped`. It takes these files:
//
//   by default          the fast tests, and the files with a comment `// Checks the promise…`
//   with --all          all files but the long trials, which are named `*.trial.test.ts`
//   with a path or -t   the files that Jest selects by them, trials included
//
// The system tests run in parts, one after the other. They often wait, so the fast tests run beside
// them with a low priority. No fast test depends on the speed of the machine.
//
// SKEIN_MINIMAL_SYSTEM names the folder of a minimal Debian. The files of the quick run then get
// only its programs and those of the set-up. A file that skips a test there runs again with all.

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './setup/process.mjs';
import { writeBatches } from './test/batches.mjs';
import { listTests, runJest } from './test/jest-runs.mjs';
import { writeMinimalPath } from './test/minimal-path.mjs';
import { isSkipped, keepTimes, listSkipped } from './test/results.mjs';

const words = process.argv.slice(2);
/** For CI, whose machine must be able to run every test. */
const failsOnSkip = words.includes('--fail-on-skip');
const given = words.filter((word) => !['--all', '--fail-on-skip'].includes(word));
/** Jest reports the tests that `-t` leaves out as skipped, although this machine could run them. */
const isSelectedByName = given.some((word) => /^(-t|--testNamePattern)(=|$)/.test(word));
const isSelected = isSelectedByName || given.some((word) => !word.startsWith('-'));
const isQuick = !isSelected && !words.includes('--all');

const parts = {
  fast: { title: 'fast tests', workers: 2 },
  small: { title: 'sockets and processes', workers: 2 },
  alone: { title: 'system tests that run one at a time', workers: 1 },
  paired: { title: 'clusters and the kernel', workers: 2 },
};

function kindOfSystemTest(path, text) {
  if (text.includes('// Runs alone:')) return 'alone';
  return path.includes('.system.test.') ? 'small' : 'paired';
}

function isInQuickRun({ text, kind }) {
  return kind === 'fast' || /^\/\/ Checks the promises? P\d/m.test(text);
}

function isChosen(file) {
  if (isQuick) return isInQuickRun(file);
  return isSelected || !file.path.includes('.trial.test.');
}

async function filesOf(project) {
  return (await listTests(project, given)).map((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return { path, text, kind: project === 'fast' ? 'fast' : kindOfSystemTest(path, text) };
  });
}

const batchesFolder = join(root, '.skein', 'batches');
mkdirSync(batchesFolder, { recursive: true });
const work = mkdtempSync(join(batchesFolder, 'run'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
const chosen = (await Promise.all(['fast', 'system'].map(filesOf))).flat().filter(isChosen);
const minimalSystem = process.env.SKEIN_MINIMAL_SYSTEM;
const minimalPath = minimalSystem && writeMinimalPath(minimalSystem, join(work, 'programs'));

async function runFiles(kind, files, { isMinimal }) {
  if (files.length === 0) return [];
  const { title, workers } = parts[kind];
  const isFast = kind === 'fast';
  const note = isMinimal ? ', with the programs of a minimal Debian' : '';
  const announce = (state) =>
    console.error(`\n● ${state} after ${Math.round(process.uptime())} s: ${title}${note}`);
  announce('Started');
  const folder = mkdtempSync(join(work, kind));
  const results = await runJest({
    project: isFast ? 'fast' : 'system',
    paths: writeBatches(files, folder),
    flags: [...given, `--maxWorkers=${workers}`, ...(isFast ? [] : ['--forceExit'])],
    folder,
    isBackground: isFast,
    searchPath: isMinimal ? minimalPath : process.env.PATH,
  });
  announce('Ended');
  return results;
}

async function runPart(kind) {
  const files = chosen.filter((file) => file.kind === kind);
  const quick = minimalPath ? files.filter(isInQuickRun) : [];
  const tried = await runFiles(kind, quick, { isMinimal: true });
  const done = tried.filter(({ tests, failures }) => failures.length > 0 || !tests.some(isSkipped));
  const others = files.filter(({ path }) => !done.some((result) => result.path === path));
  return [...done, ...(await runFiles(kind, others, { isMinimal: false }))];
}

const fast = runPart('fast');
const files = [
  ...(await runPart('small')),
  ...(await runPart('alone')),
  ...(await runPart('paired')),
  ...(await fast),
];
const tests = files.flatMap((file) => file.tests);
const passed = tests.filter(({ status }) => status === 'passed').length;
const skipped = tests.filter(isSkipped).length;
const failures = files.flatMap((file) => file.failures.map((text) => `${file.path}: ${text}`));
const hasForbiddenSkips = failsOnSkip && skipped > 0;

if (!isSelectedByName) listSkipped(files);
keepTimes(files);
for (const failure of failures) console.log(`failed: ${failure}`);
if (hasForbiddenSkips) console.log('failed: no test may be skipped here');
if (isQuick) console.log('This was the quick run. To run all tests: ./skein test --all');
console.log(`${passed} passed, ${failures.length} failed, ${skipped} skipped`);
process.exitCode = failures.length === 0 && passed > 0 && !hasForbiddenSkips ? 0 : 1;
