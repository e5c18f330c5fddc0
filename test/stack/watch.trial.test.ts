// `--watch` on lists: prints a line of JSON for each change, or redraws the list in a terminal.

import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { Stack, startCommand, type StartedCommand } from '@skein/harness';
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

function watch(...args: readonly string[]): StartedCommand {
  const command = startCommand([...args, '--watch', '--json'], home, stack.environment);
  running.add(command.child);
  return command;
}

/** Waits for the first line with this text. */
async function says(command: StartedCommand, wanted: string): Promise<unknown> {
  const line = new RegExp(`.*${wanted}.*\\n`);
  return JSON.parse(line.exec(await command.seen(line))?.[0] ?? '');
}

describe('a list that is watched', () => {
  it('prints a line soon after each change', async () => {
    const watching = watch('network', 'ls');
    expect(await says(watching, 'networks')).toEqual({ networks: [] });
    await stack.call('POST', '/v1/networks', { name: 'web' });
    expect(await says(watching, '"web"')).toMatchObject({ networks: [{ name: 'web' }] });
    // More changes than the refresh every five seconds could show before the test times out.
    for (let change = 0; change < 8; change += 1) {
      await stack.call('POST', '/v1/networks', { name: `net-${change}` });
      await says(watching, `"net-${change}"`);
      await stack.call('DELETE', `/v1/networks/net-${change}`);
    }
    await stack.call('DELETE', '/v1/networks/web');
    await stack.call('POST', '/v1/networks', { name: 'other' });
    await says(watching, '"other"');
    const { code, stdout } = await watching.interrupt();
    expect(code).toBe(0);
    // No line is repeated.
    expect(stdout.split('\n').every((line, index, lines) => line !== lines[index - 1])).toBe(true);
  });

  it.each([
    ['endpoint', 'ls', 'other'],
    ['network', 'addresses', 'other'],
  ])('%s %s shows a new endpoint', async (...args) => {
    const watching = watch(...args);
    await says(watching, '{');
    const name = `by-${args[0]}`;
    await stack.call('POST', '/v1/networks/other/endpoints', { host: 'h1', name });
    await says(watching, args[0] === 'endpoint' ? name : '"used":');
    expect((await watching.interrupt()).code).toBe(0);
  });

  it('ends with an error if the list does not exist', async () => {
    const watching = watch('service', 'ls', 'nowhere');
    expect((await watching.ended).code).toBe(3);
  });
});

describeWherePossible(lackingTmux, 'a list that is watched in a terminal', () => {
  it('is redrawn in place, and ends with Ctrl-C', async () => {
    const window = new TerminalWindow(
      { columns: 100, rows: 20 },
      ['bash', '--norc', '--noprofile'],
      { ...stack.environment, PS1: 'prompt> ' },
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
