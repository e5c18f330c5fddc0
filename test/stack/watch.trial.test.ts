// `--watch` on lists: prints a line of JSON for each change, or redraws the list in a terminal.

import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Stack } from '@skein/harness';
import { home } from '../support/skein-command';
import { lackingTmux, TerminalWindow } from '../support/tmux';
import { describeWherePossible } from '../support/where-possible';

const cli = join(home, 'dist', 'cli.js');
let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start({ hosts: 1, managers: 1, single: true });
});

const running = new Set<ChildProcess>();

afterEach(() => {
  for (const child of running) child.kill('SIGKILL');
});

afterAll(() => stack?.stop());

const environment = () => ({ SKEIN_URL: stack.cluster.url, SKEIN_TOKEN: stack.cluster.token });

/** Runs `skein … --watch --json` and collects its lines. */
class Watching {
  readonly lines: string[] = [];
  readonly child: ChildProcess;
  readonly ended: Promise<number | null>;
  #wake: () => void = () => undefined;

  constructor(...args: readonly string[]) {
    this.child = spawn(process.execPath, ['--no-warnings', cli, ...args, '--watch', '--json'], {
      env: { ...process.env, ...environment() },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    running.add(this.child);
    this.child.once('close', () => running.delete(this.child));
    if (this.child.stdout !== null)
      createInterface({ input: this.child.stdout }).on('line', (line) => {
        this.lines.push(line);
        this.#wake();
      });
    this.ended = new Promise((resolve) => this.child.once('close', resolve));
  }

  /** Waits for the first line with this text. */
  async says(wanted: string): Promise<unknown> {
    for (;;) {
      const found = this.lines.find((line) => line.includes(wanted));
      if (found !== undefined) return JSON.parse(found);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

describe('a list that is watched', () => {
  it('prints a line soon after each change', async () => {
    const watching = new Watching('network', 'ls');
    expect(await watching.says('networks')).toEqual({ networks: [] });
    await stack.call('POST', '/v1/networks', { name: 'web' });
    expect(await watching.says('"web"')).toMatchObject({ networks: [{ name: 'web' }] });
    // More changes than the refresh every five seconds could show before the test times out.
    for (let change = 0; change < 8; change += 1) {
      await stack.call('POST', '/v1/networks', { name: `net-${change}` });
      await watching.says(`"net-${change}"`);
      await stack.call('DELETE', `/v1/networks/net-${change}`);
    }
    await stack.call('DELETE', '/v1/networks/web');
    await stack.call('POST', '/v1/networks', { name: 'other' });
    await watching.says('"other"');
    watching.child.kill('SIGINT');
    expect(await watching.ended).toBe(0);
    // No line is repeated.
    expect(watching.lines.every((line, index) => line !== watching.lines[index - 1])).toBe(true);
  });

  it.each([
    ['endpoint', 'ls', 'other'],
    ['network', 'addresses', 'other'],
  ])('%s %s shows a new endpoint', async (...args) => {
    const watching = new Watching(...args);
    await watching.says('{');
    const name = `by-${args[0]}`;
    await stack.call('POST', '/v1/networks/other/endpoints', { host: 'h1', name });
    await watching.says(args[0] === 'endpoint' ? name : '"used":');
    watching.child.kill('SIGINT');
    expect(await watching.ended).toBe(0);
  });

  it('ends with an error if the list does not exist', async () => {
    const watching = new Watching('service', 'ls', 'nowhere');
    expect(await watching.ended).toBe(3);
  });
});

describeWherePossible(lackingTmux, 'a list that is watched in a terminal', () => {
  it('is redrawn in place, and ends with Ctrl-C', async () => {
    const window = new TerminalWindow(
      { columns: 100, rows: 20 },
      ['bash', '--norc', '--noprofile'],
      { ...environment(), PS1: 'prompt> ' },
    );
    try {
      await window.shows(/prompt>/);
      window.type(`node --no-warnings ${cli} network ls --watch`);
      window.press('Enter');
      await window.shows(/^other /m);
      for (let n = 1; n <= 30; n += 1)
        await stack.call('POST', '/v1/networks', { name: `many-${n}` });
      await window.shows(/^… \d+ more$/m);
      expect(window.screen().match(/^NAME /gm)).toHaveLength(1);
      window.press('C-c');
      await window.shows(/prompt>\s*$/m);
    } finally {
      window.close();
    }
  });
});
