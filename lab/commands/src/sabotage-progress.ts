// The sabotages that the tests have caught in an unfinished or failed run. The next run leaves them
// out, if the working tree is still the same.

import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readOwnFile } from '@skein/machine';

const lineOf = (caught: readonly string[]): string => `${JSON.stringify(caught)}\n`;

export class SabotageProgress {
  readonly #file: string;
  /** The test that has failed, by the JSON of the entry. */
  readonly #caught: Map<string, string>;

  constructor(home: string, digest: string) {
    this.#file = join(home, '.skein', 'sabotage', `${digest}.jsonl`);
    mkdirSync(dirname(this.#file), { recursive: true });
    const lines = existsSync(this.#file) ? readOwnFile(this.#file).split('\n').slice(0, -1) : [];
    this.#caught = new Map(lines.map((line) => JSON.parse(line) as [string, string]));
  }

  /** Returns the name of the test, or undefined if the entry must still be tried. */
  caughtBy(entry: object): string | undefined {
    return this.#caught.get(JSON.stringify(entry));
  }

  noteCaught(entry: object, by: string): void {
    appendFileSync(this.#file, lineOf([JSON.stringify(entry), by]));
  }

  /** Makes the next run try these entries again. */
  forget(entries: readonly object[]): void {
    for (const entry of entries) this.#caught.delete(JSON.stringify(entry));
    writeFileSync(this.#file, [...this.#caught].map(lineOf).join(''));
  }
}
