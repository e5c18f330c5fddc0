import { afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { authorityFiles } from './authority-files';
import { managersByHand, setupByHand } from './by-hand';
import { makeKeys } from './cluster-keys';
import { putFile } from './put-file';

const nowMs = 1_800_000_000_000;
const managers = [
  { id: 'h1', address: '192.0.2.1' },
  { id: 'h2', address: '2001:db8::2' },
];
let files: Record<string, string>;
let root: string;

beforeAll(async () => {
  const handOut = { folder: '/a', servers: [], managers, joinToken: false, nowMs };
  files = await authorityFiles(await makeKeys({}, [], nowMs), handOut);
});
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'skein-by-hand-'));
  for (const [name, text] of Object.entries(files)) {
    if (name.startsWith('h2/'))
      putFile(root, { path: `/etc/skein/${name.slice(3)}`, mode: 0o600, text });
  }
});
afterEach(() => rmSync(root, { recursive: true }));

const add = (name: string, line: string) =>
  appendFileSync(join(root, 'etc/skein', name), `${line}\n`);

describe('a manager that was set up by hand', () => {
  it('is described by its settings', () => {
    add('agent.env', 'SKEIN_GOSSIP_PORT=7948');
    expect(setupByHand(managersByHand(root), root)?.host).toMatchObject({
      hostId: 'h2',
      address: '2001:db8::2',
      role: 'manager',
      managers,
      voters: ['h1', 'h2'],
      ports: { gossip: 7_948 },
    });
  });

  it.each([
    ['gateway.env', 'SKEIN_TLS_CERT=own.pem', /SKEIN_TLS_CERT/],
    ['gateway.env', "SKEIN_TOKENS='[{},{}]'", /further tokens/],
    ['consensus.env', 'SKEIN_REPLICA_ID=m2', /--manager/],
    ['common.env', 'SKEIN_NATS_URL=nats://nats.example:4222', /SKEIN_NATS_URL/],
  ])('is not adopted if %s has %s', (name, line, reason) => {
    add(name, line);
    expect(() => setupByHand(managersByHand(root), root)).toThrow(reason);
  });
});
