// A reporter of Jest that says regularly how far the run is. Jest's own reporter prints nothing
// while a file runs, which can take minutes.

import { nameOf } from './kept-logs.mjs';

const intervalMs = 20_000;

export default class Progress {
  /** The number of finished tests in each running file. */
  #running = new Map();
  #finishedFiles = 0;
  #timer;

  onRunStart({ numTotalTestSuites: fileCount }) {
    this.#timer = setInterval(() => this.#print(fileCount), intervalMs).unref();
  }

  onTestFileStart({ path }) {
    this.#running.set(path, 0);
  }

  onTestCaseResult({ path }) {
    if (this.#running.has(path)) this.#running.set(path, this.#running.get(path) + 1);
  }

  onTestFileResult({ path }) {
    this.#running.delete(path);
    this.#finishedFiles += 1;
  }

  onRunComplete() {
    clearInterval(this.#timer);
  }

  #print(fileCount) {
    const files = [...this.#running].map(
      ([path, finished]) => `${nameOf(path)} (test ${finished + 1})`,
    );
    console.error(
      `… ${this.#finishedFiles} of ${fileCount} files done; running ${files.join(', ')}`,
    );
  }
}
