import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from '@jest/globals';
import { createCertificateAuthority } from '@skein/authority';
import { readCertificates, readKeyPair } from './pem';
import { readSettings } from './settings-file';
import { readJson, readKey, readPassword, readText } from './user-file';

const folder = mkdtempSync(join(tmpdir(), 'skein-files-'));
afterAll(() => rmSync(folder, { recursive: true }));

let count = 0;
function saved(content: string | Uint8Array): string {
  const path = join(folder, String((count += 1)));
  writeFileSync(path, content);
  return path;
}

const field = 'SKEIN_FILE';
const key = Buffer.alloc(32, 7);
const own = await createCertificateAuthority(0);
const other = await createCertificateAuthority(0);
const pem = (text: string): string => `${text.trim()}\n`;
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const pairOf = (cert: string, key: string) => readKeyPair([cert, 'SKEIN_CERT'], [key, field]);

describe.each<[string, (text: string) => string | Uint8Array]>([
  ['without a last line end', (text) => text.trimEnd()],
  ['with a byte-order mark', (text) => `\ufeff${text}`],
  ['with Windows line ends', (text) => text.replaceAll('\n', '\r\n')],
  ['with empty lines around it', (text) => `\n${text}\n \n`],
  ['in UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
])('a file %s', (_, form) => {
  const file = (text: string): string => saved(form(text));

  it('gives the same password, key, JSON and settings', () => {
    expect(readPassword(file(' "grün" #1\n'))).toBe(' "grün" #1');
    expect(readKey(file(`${key.toString('base64')}\n`))).toEqual(new Uint8Array(key));
    expect(readJson(file('{\n"a": "ü"\n}\n'))).toEqual({ a: 'ü' });
    expect(readSettings(file('A=1\nB=2\n'), field)).toBe('A=1\nB=2\n');
  });

  it('gives the same certificates and private key', () => {
    const chain = pem(own.certificate) + pem(other.certificate);
    expect(pairOf(file(chain), file(own.key))).toEqual({ cert: chain, key: pem(own.key) });
  });
});

describe('a PEM file', () => {
  it.each([
    ['indented', own.certificate.replace(/^/gm, '    ')],
    ['in one line', own.certificate.replaceAll('\n', ' ')],
    ['below a Latin-1 title', latin1(`subject=Zürich\n${own.certificate}`)],
    ['with its key', `${own.key}\n${own.certificate}`],
  ])('is read %s', (_, content) => {
    expect(readCertificates(saved(content), field)).toBe(pem(own.certificate));
  });
});

describe('a settings file', () => {
  it.each([
    ['export A=b', 'b'],
    ['  A = b  ', 'b'],
    ['A=b # why', 'b'],
    ['A=b#c', 'b#c'],
    ['A=b, c', "'b, c'"],
    ['A=\'{"b": "#"}\'', '\'{"b": "#"}\''],
    ['A="b \\" c" # why', '"b \\" c"'],
    ['A=“b”', "'b'"],
    ['A=', ''],
    [latin1('# für später\nA=b # grün'), 'b'],
  ])('takes %s', (content, value) => {
    expect(readSettings(saved(content), field)).toBe(`A=${value}\n`);
  });
});

describe('a file that cannot be used', () => {
  const certificates = (path: string) => readCertificates(path, field);
  const privateKey = (path: string) => pairOf(saved(own.certificate), path);
  const withoutLine = (text: string): string => text.split('\n').toSpliced(2, 1).join('\n');
  const locked = own.key.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE');

  it.each<[string, (path: string, field: string) => unknown, string]>([
    ['does not exist', readText, join(folder, 'none')],
    ['is a folder', readText, folder],
    ['is not UTF-8 in line 2', readText, saved(latin1('a\nsecret ü'))],
    ['is not UTF-8 in line 1', readText, saved(Buffer.from('secret', 'utf16le'))],
    ['is not UTF-8 in line 1', readPassword, saved(latin1('secret #ü'))],
    ['is empty', readPassword, saved('\ufeff\r\n')],
    ['must contain only the password', readPassword, saved('skein\nsecret\n')],
    ['contains no settings', readSettings, saved('\n')],
    ['is not a key of 32 bytes', readKey, saved('secret')],
    ['is not valid JSON in line 3', readJson, saved('{\n"a": "secret",\n}')],
    ['has no setting of the form NAME=value in line 2', readSettings, saved('A=1\nB: secret')],
    ['has no setting of the form NAME=value in line 1', readSettings, saved('A="secret')],
    ["contains no certificate in PEM format, but has 'private key'", certificates, saved(own.key)],
    ['is damaged: certificate 1', certificates, saved(withoutLine(own.certificate))],
    [
      'is damaged: certificate 2',
      certificates,
      saved(own.certificate + other.certificate.slice(0, 99)),
    ],
    ['is damaged: the key', privateKey, saved(withoutLine(own.key))],
    ['has a passphrase', privateKey, saved(locked)],
    ['is not the key of the first certificate', privateKey, saved(other.key)],
    [
      'needs its certificate',
      (path) => readKeyPair([undefined, 'C'], [path, field]),
      saved(own.key),
    ],
  ])('is named with its setting, and not quoted: %s', (reason, read, path) => {
    expect(() => read(path, field)).toThrow(`${field}: File '${path}' ${reason}`);
    expect(() => read(path, field)).not.toThrow('secret');
  });
});
