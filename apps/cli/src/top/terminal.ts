// The terminal of `skein top`: alternate screen, no cursor, raw keys. The terminal is restored however the program ends, except with kill
// -9. Only changed lines are written, in a single write, to avoid flicker.

/* eslint-disable skein/one-reader -- Standard input is the keyboard here. */

import { stdout, trusted } from '@skein/machine';

const enter = trusted('\x1b[?1049h\x1b[?25l\x1b[H\x1b[2J');
const leave = trusted('\x1b[?25h\x1b[?1049l');
const clearScreen = trusted('\x1b[2J');
const endOfLine = trusted('\x1b[0m\x1b[K');
/** Terminals that support these sequences display everything between them at once. */
const [begin, end] = [trusted('\x1b[?2026h'), trusted('\x1b[?2026l')];
const exitCodes = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

export type Key = 'quit' | 'next' | 'previous' | 'up' | 'down' | 'first' | 'last';

const keys: Readonly<Record<string, Key>> = {
  q: 'quit',
  Q: 'quit',
  '\x03': 'quit',
  '\t': 'next',
  '\x1b[Z': 'previous',
  '\x1b[A': 'up',
  '\x1bOA': 'up',
  k: 'up',
  '\x1b[B': 'down',
  '\x1bOB': 'down',
  j: 'down',
  '\x1b[D': 'first',
  '\x1bOD': 'first',
  '\x1b[C': 'last',
  '\x1bOC': 'last',
};

/** The keys in one chunk of input. A held arrow key sends several. */
export function keysIn(text: string): Key[] {
  const typed = text.match(/\x1b(?:\[|O)[A-Z]|[^]/g) ?? [];
  return typed.flatMap((each) => keys[each] ?? []);
}

export class Terminal {
  #shown: readonly string[] = [];
  #isOpen = false;
  #stopResizing: (() => void) | undefined;
  readonly #close = (): void => this.close();
  readonly #onKeys = (bytes: Buffer): void => {
    for (const key of keysIn(bytes.toString())) this.onKey(key);
  };
  readonly #onResize = (): void => {
    this.#shown = [];
    stdout.write(clearScreen);
    this.onResize();
  };

  constructor(
    private readonly onKey: (key: Key) => void,
    private readonly onResize: () => void,
  ) {}

  get size(): { columns: number; rows: number } {
    const { columns = 80, rows = 24 } = stdout;
    return { columns, rows };
  }

  open(): void {
    this.#isOpen = true;
    process.once('exit', this.#close);
    for (const [signal, code] of Object.entries(exitCodes)) {
      process.once(signal, () => {
        this.close();
        process.exit(code);
      });
    }
    process.stdin.setRawMode(true);
    process.stdin.on('data', this.#onKeys);
    process.stdin.resume();
    this.#stopResizing = stdout.on('resize', this.#onResize);
    stdout.write(enter);
  }

  draw(lines: readonly string[]): void {
    if (!this.#isOpen) return;
    const changed = lines.flatMap((line, index) =>
      line === this.#shown[index] ? [] : [trusted(`\x1b[${index + 1};1H`) + line + endOfLine],
    );
    this.#shown = lines;
    if (changed.length > 0) stdout.write(`${begin}${changed.join('')}${end}`);
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    process.off('exit', this.#close);
    process.stdin.off('data', this.#onKeys);
    process.stdin.setRawMode(false);
    process.stdin.pause();
    this.#stopResizing?.();
    stdout.write(leave);
  }
}
