import { describe, expect, it } from '@jest/globals';
import { decodeText, plainValue } from './text';

const lines = 'url=http://gateway\nname=Zürich\n';
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

describe('decodeText', () => {
  it.each([
    ['UTF-8', Buffer.from(lines)],
    ['UTF-8 with a byte-order mark', Buffer.from(`\u{feff}${lines}`)],
    ['Windows line ends', Buffer.from(lines.replaceAll('\n', '\r\n'))],
    ['old Macintosh line ends', Buffer.from(lines.replaceAll('\n', '\r'))],
    ['UTF-16, little endian', utf16(`\u{feff}${lines}`)],
    ['UTF-16, big endian', utf16(`\u{feff}${lines}`).swap16()],
  ])('reads %s', (_form, bytes) => {
    expect(decodeText(bytes)).toBe(lines);
  });

  it('reads an empty file', () => {
    expect(decodeText(new Uint8Array())).toBe('');
  });
});

describe('plainValue', () => {
  it.each([
    'abc=',
    ' abc=\r\n',
    '\n\n\tabc=\n\n',
    '\u{feff}abc=',
    '"abc="',
    "'abc='\n",
    '“abc=”',
    '" abc= "',
    '\u{a0}abc=\u{a0}',
  ])('takes %j for abc=', (text) => {
    expect(plainValue(text)).toBe('abc=');
  });

  it.each(['"a","b"', '"a', "it's", '""a""'])('leaves %j as it is', (text) => {
    expect(plainValue(text)).toBe(text);
  });
});
