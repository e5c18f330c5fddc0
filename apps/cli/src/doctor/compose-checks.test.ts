import { afterAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkComposeFiles } from './compose-checks';

const folder = mkdtempSync(join(tmpdir(), 'skein-compose-'));
afterAll(() => rmSync(folder, { recursive: true }));

const project = { 'com.docker.compose.project': 'shop' };
const withDriver = (driver: string): string => `networks:\r\n  default: { driver: ${driver} }\r\n`;

it.each([
  ['a bridge whose file names Skein', 'bridge', [withDriver('skein')], 1],
  ['a bridge whose second file names Skein', 'bridge', ['services: {}', withDriver('skein')], 1],
  ['a bridge that a second file asks for', 'bridge', ['skein', 'bridge'].map(withDriver), 0],
  ['a network of Skein', 'skein', [withDriver('skein')], 0],
  ['a file that is not YAML', 'bridge', ['{'], 0],
])('judges %s', (_, Driver, texts, count) => {
  const paths = texts.map((text, at) => {
    writeFileSync(join(folder, `${at}.yml`), text);
    return join(folder, `${at}.yml`);
  });
  const Labels = { ...project, 'com.docker.compose.network': 'default' };
  const container = {
    Labels: { ...project, 'com.docker.compose.project.config_files': paths.join() },
  };
  const findings = checkComposeFiles([{ Name: 'shop_default', Driver, Labels }], [container]);
  expect(findings.map(({ detail }) => detail)).toEqual(
    Array(count).fill(expect.stringContaining('shop_default is still a bridge')),
  );
});
