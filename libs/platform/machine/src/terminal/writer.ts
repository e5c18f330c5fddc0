// Writes text so that a terminal shows it and does not obey it. Pipes get the same text, since many end at a terminal.

import { forTerminal, printableLine } from './escapes';

export class Writer {
  /** Takes a function, because Node opens a standard stream when it is first used. */
  constructor(private readonly open: () => NodeJS.WriteStream) {}

  get isTerminal(): boolean {
    return this.open().isTTY === true;
  }

  /** Undefined without a terminal. */
  get columns(): number | undefined {
    return this.open().columns;
  }

  get rows(): number | undefined {
    return this.open().rows;
  }

  write(text: string, onWritten?: () => void): void {
    this.open().write(forTerminal(text), onWritten);
  }

  line(text: string): void {
    this.write(`${text}\n`);
  }

  /** Replaces the current line of a terminal, for progress. Writes nothing without a terminal. */
  replaceLine(text: string): void {
    if (this.isTerminal) this.open().write(`\r\x1b[K${forTerminal(printableLine(text))}`);
  }

  /** For a stored value or a backup: a file or pipe gets it unchanged, a terminal as text. Resolves when it is written. */
  data(data: string | Uint8Array): Promise<void> {
    const sent = this.isTerminal ? forTerminal(Buffer.from(data).toString()) : data;
    return new Promise((resolve) => this.open().write(sent, () => resolve()));
  }

  /** Returns the line that the user types. */
  async ask(question: string): Promise<string> {
    const { createInterface } = await import('node:readline/promises');
    const prompt = createInterface({ input: process.stdin, output: this.open() });
    try {
      return await prompt.question(forTerminal(question));
    } finally {
      prompt.close();
    }
  }

  /** Like `ask`, but the terminal does not show the line. */
  async askSecret(question: string): Promise<string> {
    const { createInterface } = await import('node:readline/promises');
    const prompt = createInterface({ input: process.stdin, terminal: true });
    this.write(question);
    try {
      return await prompt.question('');
    } finally {
      prompt.close();
      this.line('');
    }
  }

  /** Returns a function that removes the listener. */
  on(event: 'resize' | 'error', listener: (error: NodeJS.ErrnoException) => void): () => void {
    this.open().on(event, listener);
    return () => void this.open().off(event, listener);
  }
}

export const stdout = new Writer(() => process.stdout);
export const stderr = new Writer(() => process.stderr);
