import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from '@jest/globals';
import { readCredentials } from './credentials';

const folder = mkdtempSync(join(tmpdir(), 'skein-credentials-'));
const path = join(folder, 'people.creds');
afterAll(() => rmSync(folder, { recursive: true }));

const jwt = `eyJ0eXAi.${Buffer.from(JSON.stringify({ name: '~?>'.repeat(50) })).toString('base64url')}.c2ln`;
const seed = 'SUACSSL3UAHUDXKFSNVUZRF5UHPMWZ6BFDTJ7M6USDXIEDNPPQYYYCU3VY';
const text = `-----BEGIN NATS USER JWT-----
${jwt}
------END NATS USER JWT------

************************* IMPORTANT *************************
NKEY Seed printed below can be used to sign and prove identity.

-----BEGIN USER NKEY SEED-----
${seed}
------END USER NKEY SEED------

*************************************************************
`;

describe('a credentials file', () => {
  it.each([
    ['as NATS writes it', text],
    ['with Windows line ends', text.replaceAll('\n', '\r\n')],
    ['with a byte-order mark', `\u{feff}${text}`],
    ['in UTF-16', Buffer.from(`\u{feff}${text}`, 'utf16le')],
    ['indented, with empty lines around it', `\n\n${text.replace(/^/gm, '    ')}\n`],
    ['wrapped by a terminal', text.replace(/[^\n]{80}/g, '$&\n')],
  ])('can be read %s', (_form, content) => {
    writeFileSync(path, content);
    const read = readCredentials(path);
    expect([read.jwt(), new TextDecoder().decode(read.seed)]).toEqual([jwt, seed]);
  });

  it.each([
    ['key', text.replace(seed, seed.replace('ACSS', 'ACST'))],
    ['JWT', text.replace(jwt, jwt.slice(0, 12) + jwt.slice(92))],
  ])('with a damaged %s is refused', (_part, content) => {
    writeFileSync(path, content);
    expect(() => readCredentials(path)).toThrow(`'${path}' is damaged`);
  });

  it('without credentials causes an error with its name', () => {
    writeFileSync(path, 'secret');
    expect(() => readCredentials(path)).toThrow(path);
    expect(() => readCredentials(join(folder, 'missing'))).toThrow(join(folder, 'missing'));
  });
});
