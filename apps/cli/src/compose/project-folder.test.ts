import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readProjectFolder } from './project-folder';

let root: string;

beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'skein-project-'))));
afterEach(() => rmSync(root, { recursive: true }));

function write(files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}

it('finds the files that Compose reads, from a folder below the project', () => {
  write({
    'compose.yml': `\uFEFFinclude: [more/db.yml]\r\nx-all: &all { env_file: [{ path: all.env }] }\r
services: { web: { <<: *all, ports: !override [] } }\r\n`,
    'compose.override.yml': 'services: { web: { extends: { file: base.yml, service: a } } }',
    'more/db.yml': 'services: { db: { env_file: db.env } }',
    'base.yml': '',
    '.env': '',
    'all.env': '',
    'more/db.env': '',
    'unused.env': '',
  });
  const { inputs, ...folder } = readProjectFolder({}, join(root, 'more'), {});
  expect(folder).toMatchObject({
    root,
    composeFiles: ['compose.yml', 'compose.override.yml'],
    envFiles: ['.env'],
  });
  const secrets = [...inputs].flatMap(([path, { isSecret }]) => (isSecret ? path : []));
  expect(secrets.sort()).toEqual(['.env', 'all.env', 'more/db.env']);
  expect([...inputs.keys()]).toEqual(expect.arrayContaining(['base.yml', 'more/db.yml']));
});

it('takes only the variables that the files use, and leaves the host its own', () => {
  write({
    'compose.yml': `services:
      web: { image: 'shop:\${TAG:-1}', environment: [TOKEN, 'A=$$ESCAPED'], volumes: ['$PWD:/app'] }`,
  });
  const environment = { TAG: '2', TOKEN: 't', ESCAPED: 'e', PWD: root, OTHER: 'o' };
  expect(readProjectFolder({}, root, environment).variables).toEqual({ TAG: '2', TOKEN: 't' });
});

it('takes the variables that an env file uses, or only names', () => {
  write({
    'compose.yml': 'services: { web: { env_file: web.env } }',
    '.env': 'URL=db://${PASSWORD}@db',
    'web.env': 'A=1\r\nTOKEN\r\n',
  });
  const used = { PASSWORD: 'p', TOKEN: 't' };
  expect(readProjectFolder({}, root, { ...used, A: '2' }).variables).toEqual(used);
});

it('copies the whole folder for a file below it, also one that COMPOSE_FILE names', () => {
  write({
    '.env': 'COMPOSE_FILE=deploy/a.yml:deploy/b.yml',
    'deploy/a.yml': '',
    'deploy/b.yml': '',
  });
  const composeFiles = ['deploy/a.yml', 'deploy/b.yml'];
  expect(readProjectFolder({}, root, {})).toMatchObject({ root, composeFiles, envFiles: ['.env'] });
});

it('refuses a file that the hosts would not get', () => {
  write({ 'shop/compose.yml': 'services: { web: { env_file: ../all.env } }', 'all.env': '' });
  expect(() => readProjectFolder({}, join(root, 'shop'), {})).toThrow('all.env is outside of');
});
