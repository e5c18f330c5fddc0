// A reporter of Jest. Test files save the logs of their clusters with `saveLogs`; it deletes those of a file that has passed.

import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

const root = join(import.meta.dirname, '..', '..');
const allLogs = join(root, '.skein', 'test-logs');

/** The name of a test file, or of a batch without its temporary folder. */
export const nameOf = (testPath) => relative(root, testPath).replace(/^\.skein\/batches\/.*\//, '');
export const logsOf = (testPath) => join(allLogs, nameOf(testPath).replaceAll(sep, '-'));

export default class KeptLogs {
  #notes = [];

  onTestFileStart({ path }) {
    rmSync(logsOf(path), { recursive: true, force: true });
  }

  onTestFileResult({ path }, { numFailingTests, testExecError }) {
    const folder = logsOf(path);
    if (numFailingTests === 0 && !testExecError) rmSync(folder, { recursive: true, force: true });
    if (existsSync(folder)) this.#notes.push(`The logs of ${nameOf(path)} are in ${folder}`);
  }

  onRunComplete() {
    for (const note of this.#notes) console.error(note);
    if (existsSync(allLogs) && readdirSync(allLogs).length === 0) rmdirSync(allLogs);
  }
}
