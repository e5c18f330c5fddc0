// skein top in a real terminal, with a real cluster.

import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from '@jest/globals';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { home } from '../support/skein-command';
import { lackingTmux, TerminalWindow } from '../support/tmux';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(lackingTmux, 'skein top', () => {
  let stack: Stack;
  let folder: string;
  let window: TerminalWindow;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-top-'));
    stack = await Stack.start({ hosts: 1, managers: 1, single: true });
    await stack.call('POST', '/v1/networks', { name: 'web' });
  });

  afterAll(async () => {
    await stack?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  beforeEach(() => {
    window = new TerminalWindow({ columns: 80, rows: 24 }, ['bash', '--norc', '--noprofile'], {
      SKEIN_URL: stack.cluster.url,
      SKEIN_TOKEN: stack.cluster.token,
      PS1: 'prompt> ',
    });
  });

  afterEach(() => window.close());

  async function start(): Promise<void> {
    await window.shows(/prompt>/);
    window.type(`stty -g > ${folder}/before; node --no-warnings ${home}/dist/cli.js top`);
    window.press('Enter');
    await window.shows(/leader m1 .*commits\/s/);
  }

  /** Checks that the terminal shows the shell again, with its cursor and settings. */
  async function isRestored(): Promise<void> {
    await window.shows(/prompt>\s*$/m);
    window.type(`stty -g > ${folder}/after; echo back`);
    window.press('Enter');
    const screen = await window.shows(/^back$/m);
    expect(screen).not.toMatch(/commits\/s/);
    const [before, after] = ['before', 'after'].map((name) =>
      readFileSync(join(folder, name), 'utf8'),
    );
    expect(after).toBe(before);
  }

  it('fits into 80×24, shows changes immediately, and accepts keys', async () => {
    await start();
    const screen = await window.shows(/web .*1\/254|web .*0\/254/);
    expect(screen).toMatch(/h1 +up/);
    expect(screen).toMatch(/1 of 1 voters alive/);
    expect(screen.trimEnd().split('\n').length).toBeLessThanOrEqual(24);
    await stack.call('POST', '/v1/networks', { name: 'appeared' });
    await window.shows(/network\.created.*\n.*|appeared/);
    await window.shows(/^ {2}appeared +0\/254/m);
    window.press('Tab');
    await window.shows(/^▸ NETWORK/m);
    window.resize(140, 30);
    await window.shows(/HOST .*│ ▸ NETWORK/);
    window.press('q');
    await isRestored();
  });

  it('does not flicker, since it never clears the screen after the start', async () => {
    await start();
    const file = join(folder, 'written');
    window.record(file);
    await stack.call('POST', '/v1/networks', { name: 'still' });
    await window.shows(/^ {2}still /m);
    window.press('Down', 'Up', 'Tab');
    await window.shows(/^▸ NETWORK/m);
    const written = readFileSync(file, 'utf8');
    expect(written).toContain('still');
    expect(written).not.toMatch(/\x1b\[[0-9]?J/);
    window.press('q');
    await isRestored();
  });

  it('restores the terminal on Ctrl-C', async () => {
    await start();
    window.press('C-c');
    await isRestored();
  });

  it('restores the terminal when it is killed', async () => {
    await window.shows(/prompt>/);
    window.type(
      `stty -g > ${folder}/before; (sleep 3; kill $(cat ${folder}/pid)) & sh -c 'echo $$ > ${folder}/pid; exec node --no-warnings ${home}/dist/cli.js top'`,
    );
    window.press('Enter');
    await window.shows(/leader m1/);
    await isRestored();
  });

  it('continues after an outage of the gateway', async () => {
    await start();
    await stack.cluster.control.call('kill', { process: 'single' });
    await window.shows(/^Cannot connect to the gateway at /m);
    await stack.cluster.control.call('start', { process: 'single' });
    await window.shows(/^q quit/m);
    window.press('q');
    await isRestored();
  });
});
