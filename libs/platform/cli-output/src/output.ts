// Output of commands: JSON or text on standard output. On terminals, also a spinner on standard error for requests that take longer than a
// second.

import { stderr, stdout, trusted } from '@skein/machine';
import { colors } from './colors';
import { table, type Cell } from './table';

const frames = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
const quietMs = 1_000;

const barCells = 24;

const home = trusted('\x1b[H');
const clearLine = trusted('\x1b[K');
const clearBelow = trusted('\x1b[J');

export interface Bar {
  at(done: number, total: number, detail?: string): void;
  end(): void;
}

/** A row of a table: its cells by the titles of their columns. */
export type Row = Readonly<Record<string, Cell>>;

/** A text, or its lines. `false` and `undefined` stand for a line that is left out. */
export type Lines = string | readonly (string | false | undefined)[];

export function joinLines(lines: Lines): string {
  return [lines]
    .flat()
    .filter((line) => typeof line === 'string')
    .join('\n');
}

export class Output {
  constructor(readonly json: boolean) {}

  /** Prints the value as JSON with `--json`, otherwise the text from `render`. */
  show<T>(value: T, render: (value: T) => Lines): void {
    this.line(this.json ? JSON.stringify(value, null, 2) : joinLines(render(value)));
  }

  /** Like `show`, for a text that is one table. `none` is shown if there are no rows. */
  showTable(value: unknown, rows: readonly Row[], none: string): void {
    this.show(value, () => this.tableOf(rows, none));
  }

  /** Like `show`, for stored text that scripts read: only a terminal gets its control characters escaped. */
  async showData(value: unknown, text: string): Promise<void> {
    if (this.json) this.show(value, () => text);
    else await stdout.data(`${text}\n`);
  }

  line(text: string): void {
    stdout.line(text);
  }

  /** Only printed without `--json`. */
  note(text: string): void {
    if (!this.json) stderr.line(text);
  }

  table(head: readonly string[], rows: readonly (readonly Cell[])[], none: string): string {
    return rows.length === 0 ? colors.dim(none) : table(head, rows, stdout.columns);
  }

  /** Like `table`, for rows that name their columns. All rows must have the same, in one order. */
  tableOf(rows: readonly Row[], none: string): string {
    return this.table(Object.keys(rows[0] ?? {}), rows.map(Object.values), none);
  }

  /** Replaces the content of a terminal. Without one, prints the text below the last one. */
  screen(text: string): void {
    const { isTerminal, rows = 24 } = stdout;
    if (!isTerminal) {
      this.line(`${text}\n`);
      return;
    }
    const lines = text.split('\n');
    const left = lines.length - (rows - 1);
    const shown =
      left > 0 ? [...lines.slice(0, rows - 2), colors.dim(`… ${left + 1} more`)] : lines;
    // Written over the previous text, because clearing the screen first would flicker.
    this.line(`${home}${shown.map((line) => `${line}${clearLine}`).join('\n')}${clearBelow}`);
  }

  /** A progress bar on a terminal, otherwise an occasional line. `total` is 0 if unknown. */
  bar(what: string): Bar {
    const { json } = this;
    let printed = -1;
    return {
      at(done, total, detail = '') {
        if (json) return;
        const fraction = total > 0 ? Math.max(0, Math.min(1, done / total)) : 0;
        const percent = Math.floor(fraction * 100);
        if (stderr.isTerminal) {
          const filled = Math.round(fraction * barCells);
          const cells = '█'.repeat(filled) + '░'.repeat(barCells - filled);
          const shown = total > 0 ? `${cells} ${percent} %` : '';
          stderr.replaceLine(`${what} ${shown} ${detail}`.trimEnd());
        } else if (total > 0 && Math.floor(percent / 25) > printed) {
          printed = Math.floor(percent / 25);
          stderr.line(`${what}: ${percent} %`);
        }
      },
      end() {
        if (!json) stderr.replaceLine('');
      },
    };
  }

  async progress<T>(what: string, work: Promise<T>): Promise<T> {
    if (!stderr.isTerminal || this.json) return work;
    let frame = 0;
    const started = performance.now();
    const timer = setInterval(() => {
      if (performance.now() - started < quietMs) return;
      stderr.replaceLine(`${frames[frame++ % frames.length]} ${what}`);
    }, 100);
    try {
      return await work;
    } finally {
      clearInterval(timer);
      if (frame > 0) stderr.replaceLine('');
    }
  }
}
