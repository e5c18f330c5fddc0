// The file of the plugin's state, on a real file system.

import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { PluginState, type Hold } from './plugin-core';
import { PluginStateFile } from './plugin-state-file';

let folder: string;
let path: string;
const opened: PluginStateFile[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-plugin-state-'));
  path = join(folder, 'docker-door.json');
});
afterEach(() => {
  for (const file of opened.splice(0)) file.close();
  rmSync(folder, { recursive: true });
});

function open(): PluginStateFile {
  const file = new PluginStateFile(folder);
  opened.push(file);
  return file;
}
const hold = (id: string, sandbox = ''): Hold => ({
  id,
  network: 'n1',
  mac: '02:00:00:00:00:01',
  addresses: ['10.1.0.2/24'],
  sandbox,
  isClaimed: false,
  isReleased: false,
  isPlugged: true,
});
const readBack = () => [...open().read(silentLogger).holds.values()];

describe('the plugin’s state file', () => {
  it('gets changes appended, and is rewritten when it has grown', () => {
    const file = open();
    const pluginState = new PluginState();
    pluginState.put(hold('a'));
    file.write(pluginState);
    const { ino } = statSync(path);
    pluginState.put(hold('b'));
    file.write(pluginState);
    expect(statSync(path).ino).toBe(ino);
    expect(readBack()).toEqual([hold('a'), hold('b')]);
    for (let at = 0; at < 8; at += 1) {
      pluginState.put(hold('b', 'x'.repeat(64 * 1_024 + at)));
      file.write(pluginState);
    }
    expect(statSync(path).ino).not.toBe(ino);
    expect(statSync(path).size).toBeLessThan(400 * 1_024);
    expect(readBack()).toEqual([...pluginState.holds.values()]);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('can be continued after an incomplete last line', () => {
    const file = open();
    const pluginState = new PluginState();
    file.write(pluginState);
    pluginState.put(hold('a'));
    file.write(pluginState);
    writeFileSync(path, readFileSync(path, 'utf8').slice(0, -5));
    const next = open();
    const found = next.read(silentLogger);
    found.put(hold('b'));
    next.write(found);
    found.put(hold('c'));
    next.write(found);
    expect(readBack()).toEqual([hold('b'), hold('c')]);
  });

  it('keeps its content if a power cut has filled later changes with zeros', () => {
    const pluginState = new PluginState();
    pluginState.put(hold('a'));
    open().write(pluginState);
    appendFileSync(path, '\0\0\0"}\n');
    expect(readBack()).toEqual([hold('a')]);
  });

  it('is renamed if it is invalid', () => {
    writeFileSync(path, 'invalid\n');
    expect(readBack()).toEqual([]);
    expect(readdirSync(folder)).toEqual(['docker-door.json.damaged']);
  });

  it('throws if it cannot be written, and is complete after the next write', () => {
    const file = open();
    const pluginState = new PluginState();
    file.write(pluginState);
    pluginState.put(hold('a'));
    file.close();
    mkdirSync(`${path}.new`);
    expect(() => file.write(pluginState)).toThrow('EISDIR');
    rmSync(`${path}.new`, { recursive: true });
    file.write(pluginState);
    expect(readBack()).toEqual([hold('a')]);
  });
});
