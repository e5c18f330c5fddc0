// The writer and the journal in a real folder. Full disks and syncs are tested in `test/disk`.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { Journal } from './journal';
import { readOwnFile } from './own-file';
import { DraftFile, ensureFolder, makeOutputPrivate, replaceFile, replaceLink } from './write-file';

let folder: string;
let path: string;

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'skein-write-'));
  path = join(folder, 'file');
  fs.writeFileSync(path, 'old');
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

const modeOf = (file: string): number => fs.statSync(file).mode & 0o777;
const contents = (): string[] =>
  fs.readdirSync(folder).map((name) => `${name}: ${readOwnFile(join(folder, name))}`);

it('gives a file the exact mode, and by default a private one', () => {
  replaceFile(path, 'public', { mode: 0o666 });
  expect(modeOf(path)).toBe(0o666);
  replaceFile(path, 'secret');
  expect([modeOf(path), contents()]).toEqual([0o600, ['file: secret']]);
});

it('does not follow a link at the temporary path', () => {
  fs.symlinkSync(path, join(folder, 'other.new'));
  replaceFile(join(folder, 'other'), 'new');
  expect(contents()).toEqual(['file: old', 'other: new']);
});

it('creates a file exclusively, and refuses one that exists', () => {
  expect(() => replaceFile(path, 'new', { isExclusive: true })).toThrow('EEXIST');
  replaceFile(join(folder, 'other'), 'new', { isExclusive: true });
  expect(contents()).toEqual(['file: old', 'other: new']);
});

it('leaves no trace of a draft that is not committed', () => {
  const draft = new DraftFile(path, {});
  draft.write('half');
  draft.close();
  expect(contents()).toEqual(['file: old']);
});

it('replaces a file with a link, but not a folder', () => {
  replaceLink(path, 'target');
  expect(fs.readlinkSync(path)).toBe('target');
  ensureFolder(join(folder, 'parent', 'child'), 0o700);
  expect(() => replaceLink(join(folder, 'parent'), 'target')).toThrow('EISDIR');
  expect(fs.readdirSync(folder)).toEqual(['file', 'parent']);
});

it('gives each new folder its mode, which no umask narrows', () => {
  // The usual umask would take the right to write from the group.
  ensureFolder(join(folder, 'parent', 'child'), 0o775);
  const modes = ['parent', 'parent/child'].map((name) => fs.statSync(join(folder, name)).mode);
  expect(modes.map((mode) => mode & 0o777)).toEqual([0o775, 0o775]);
});

it('appends to a journal after its first replacement, until the changes outgrow the state', () => {
  const journal = new Journal(path, { compactAfterBytes: 2 });
  expect(journal.append('a\n')).toBe(false);
  journal.replace('all\n');
  expect(['a\n', 'b\n', 'c\n'].map((line) => journal.append(line))).toEqual([true, true, false]);
  journal.close();
  expect(journal.read()).toBe('all\na\nb\n');
});

it.each([
  ['all', 'all'],
  ['all\na\nb', 'all\na\n'],
  ['all\na\nb\0\0\nc\n', 'all\na\n'],
])('reads the journal %j as %j', (text, expected) => {
  fs.writeFileSync(path, text);
  expect(new Journal(path, { compactAfterBytes: 0 }).read()).toBe(expected);
});

it.each([
  ['a new file', 'w', 0o600],
  ['a log', 'a', 0o644],
])('makes an output private only if it is empty: %s', (_kind, flags, mode) => {
  fs.chmodSync(path, 0o644);
  const output = fs.openSync(path, flags);
  makeOutputPrivate(output);
  fs.closeSync(output);
  expect(modeOf(path)).toBe(mode);
});
