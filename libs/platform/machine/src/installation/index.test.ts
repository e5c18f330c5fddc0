import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { commandName, remedyFor, stateFolder } from './index';

let home = '';
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'skein-installation-'));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

describe('a clone', () => {
  beforeEach(() => {
    mkdirSync(join(home, '.skein'));
    mkdirSync(join(home, 'tools'));
    writeFileSync(join(home, 'tools', 'setup.mjs'), '');
  });

  it('keeps the state of its clusters, whatever the environment says', () => {
    expect(stateFolder(home, { XDG_STATE_HOME: '/state' })).toBe(join(home, '.skein'));
  });

  it('is started, and gets missing programs, by its own launcher', () => {
    expect(commandName(home)).toBe('./skein');
    expect(remedyFor('nats-server', home)).toBe('run ./skein setup');
  });
});

describe('an installed package', () => {
  const usual = join(homedir(), '.local/state/skein');
  it.each([
    [{ XDG_STATE_HOME: '/state' }, '/state/skein'],
    [{ XDG_STATE_HOME: 'relative' }, usual],
    [{ XDG_STATE_HOME: '' }, usual],
    [{}, usual],
  ])('has the state of its clusters in the folder of their user: %j', (environment, folder) => {
    expect(stateFolder(home, environment)).toBe(folder);
  });

  it('is started by name, and tells how to get missing programs', () => {
    expect(commandName(home)).toBe('skein');
    expect(remedyFor('nats-server', home)).toContain('apt install nats-server');
    expect(remedyFor('ip', home)).toContain('apt install iproute2');
  });
});
