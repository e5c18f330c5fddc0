import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { ignoredSettings } from './ignored-settings';

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

let folder = '';
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'skein-settings-'))));
afterEach(() => rmSync(folder, { recursive: true }));

function findingsFor(file: string, text: string): string[] {
  writeFileSync(join(folder, file), text);
  return ignoredSettings(folder).map(({ detail }) => detail);
}

it.each([
  ['agent.env', 'SKEIN_WAIT_FOR_MANGER=secret', /WAIT_FOR_MANGER.*is SKEIN_WAIT_FOR_MANAGER/],
  ['agent.env', 'WAIT_FOR_MANAGER=secret', /is SKEIN_WAIT_FOR_MANAGER/],
  ['gateway.env', 'skein_tls_cert=secret', /is SKEIN_TLS_CERT/],
  ['consensus.env', 'SKIEN_ENCRYPTION=secret', /is SKEIN_ENCRYPTION/],
  ['common.env', 'SKEIN_LOG_LEVL=secret', /is SKEIN_LOG_LEVEL/],
  ['store.env', 'SKEIN_STORE_PASWORD=secret', /is SKEIN_STORE_PASSWORD/],
  ['client.env', 'SKEIN_ULR=secret', /SKEIN_ULR/],
  ['ipam.env', 'SKEIN_HOST_LEASE_MS=secret', /file of another service/],
  ['host-agent.env', 'SKEIN_WAIT_FOR_MANAGER=secret', /file of another service/],
  ['agent.env', 'export SKEIN_WAIT_FOR_MANAGER=secret', /NAME=value/],
  ['agent.env', 'SKEIN_WAIT_FOR_MANAGER: secret', /NAME=value/],
  ['agent.env', '\u{feff}SKEIN_WAIT_FOR_MANAGER=secret', /byte-order mark/],
])('names the line of %s that has %j, without its value', (file, line, advice) => {
  const findings = findingsFor(file, `# A comment\n${line}\n`);
  expect(findings).toEqual([expect.stringMatching(advice)]);
  expect(findings[0]).toContain(`line 2 of ${join(folder, file)}`);
  expect(findings[0]).not.toContain('secret');
});

it.each([
  ['common.env', 'SKEIN_HOST_LEASE_MS=8000\nSKEIN_FAST_PATH = false\r\n'],
  ['agent.env', '# SKEIN_OLD=1\n; SKEIN_OLD=2\nNODE_OPTIONS=-x\nOTEL_EXPORTER_OTLP_HEADERS=a=b'],
  ['gateway.env', `SKEIN_TOKENS='[\n  {"name": "ci"}\n]'`],
  ['agent.env.old', 'SKEIN_OLD=1'],
])('accepts %s with %j', (file, text) => {
  expect(findingsFor(file, text)).toEqual([]);
});

it('accepts the files that the previous release has written', () => {
  const hosts = JSON.parse(read('test/upgrade/data/0.8.0.hosts.json')) as object;
  const files = Object.values(hosts).flatMap((host: Record<string, string>) =>
    Object.entries(host).filter(([path]) => path.endsWith('.env')),
  );
  expect(files).not.toEqual([]);
  expect(files.flatMap(([path, text]) => findingsFor(basename(path), text))).toEqual([]);
});
