// Turns Jest's results into one result for each test file, and prints the summary of a run.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from '../setup/process.mjs';

const slowestShown = 10;
const errorLinesShown = 12;

export const failedFile = (path, failure) => ({ path, seconds: 0, tests: [], failures: [failure] });

/** Returns the results of the test files in one result of Jest: one, or those of a batch. */
export function filesOf({ name, startTime, endTime, status, assertionResults: tests }) {
  const path = relative(root, name);
  const files = path.endsWith('.batch.mjs')
    ? filesOfBatch(tests)
    : [fileOf(path, endTime - startTime, tests)];
  const isExplained = status !== 'failed' || files.some(({ failures }) => failures.length > 0);
  return isExplained ? files : [...files, failedFile(path, 'the file failed outside its tests')];
}

/** A file's time lasts from the end of the previous file's last test to the end of its own. */
function filesOfBatch(tests) {
  const pathOf = ({ ancestorTitles }) => ancestorTitles[0];
  const hasRun = ({ startAt }) => typeof startAt === 'number';
  let endMs = tests.find(hasRun)?.startAt ?? 0;
  return [...new Set(tests.map(pathOf))].map((path) => {
    const startMs = endMs;
    const own = tests.filter((test) => pathOf(test) === path);
    const last = own.findLast(hasRun);
    if (last !== undefined) endMs = last.startAt + last.duration;
    const named = own.map((test) => ({ ...test, fullName: test.fullName.slice(path.length + 1) }));
    return fileOf(path, endMs - startMs, named);
  });
}

function fileOf(path, tookMs, tests) {
  const failures = tests.filter(({ status }) => status === 'failed').map(failureOf);
  return { path, seconds: tookMs / 1_000, tests, failures };
}

/** The test's name and the start of its error, since a CI may show only the end of a long log. */
function failureOf({ fullName, failureMessages: [message = ''] }) {
  const lines = message.split('\n').filter((line) => line.trim() !== '' && !/^\s+at /.test(line));
  const shown = lines.slice(0, errorLinesShown).map((line) => `    ${line.slice(0, 200)}`);
  return [fullName, ...shown].join('\n');
}

export const isSkipped = ({ status }) => status === 'pending' || status === 'todo';

/** Prints each reason for skipped tests once, with the files that it concerns. */
export function listSkipped(files) {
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

/** Saves the time of each file, and prints the longest ones. */
export function keepTimes(files) {
  const lines = files
    .toSorted((a, b) => b.seconds - a.seconds)
    .map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}`);
  const folder = join('.skein', 'test-times');
  const file = join(folder, `${new Date().toISOString().replaceAll(':', '')}.txt`);
  mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, file), `${lines.join('\n')}\n`);
  console.log(
    [...lines.slice(0, slowestShown), `The times of all files are in ${file}`].join('\n'),
  );
}
