import { describe, expect, it } from '@jest/globals';
import { printable, trusted } from './escapes';
import { Writer } from './writer';

function sent(isTTY: boolean, act: (writer: Writer) => unknown): string {
  let text = '';
  const stream = { isTTY, write: (data: string | Uint8Array) => void (text += String(data)) };
  act(new Writer(() => stream as unknown as NodeJS.WriteStream));
  return text;
}

describe('the writer', () => {
  it.each([
    ['a color', 'a\x1b[31mb', 'a\\u001b[31mb'],
    ['hidden text', '\x1b[8m', '\\u001b[8m'],
    ['a write to the clipboard', '\x1b]52;c;eA==\x07', '\\u001b]52;c;eA==\\u0007'],
    ['an 8-bit sequence', '\x9b2J', '\\u009b2J'],
    ['a carriage return', 'admin\rviewer', 'admin\\rviewer'],
    ['backspace and delete', 'a\b\x7f', 'a\\u0008\\u007f'],
    ['reversed text', '\u202enimda', '\\u202enimda'],
  ])('shows %s as text, on a terminal and in a pipe', (_, text, shown) => {
    expect(sent(true, (writer) => writer.line(text))).toBe(`${shown}\n`);
    expect(sent(false, (writer) => writer.line(text))).toBe(`${shown}\n`);
  });

  it('keeps letters, emoji, tabs and line feeds', () => {
    const text = 'Zürich\t日本 👩‍👩‍👧 עברית\n\\u001b';
    expect(sent(true, (writer) => writer.write(text))).toBe(text);
  });

  it('passes trusted sequences, but not the same ones in a name between them', () => {
    const text = `${trusted('\x1b[1m')}a\x1b[22m\x1b${trusted('\x1b[22m')}`;
    const shown = '\x1b[1ma\\u001b[22m\\u001b\x1b[22m';
    expect(sent(true, (writer) => writer.write(text))).toBe(shown);
    expect(sent(true, (writer) => writer.write(printable(text)))).toBe(shown);
  });

  it('keeps the value of JSON', () => {
    const value = { name: String.fromCharCode(...Array(0x2100).keys()) };
    const text = sent(true, (writer) => writer.write(JSON.stringify(value)));
    expect(text).not.toMatch(/\p{Cc}/u);
    expect(JSON.parse(text)).toEqual(value);
  });

  it('gives data unchanged to a pipe, and escaped to a terminal', () => {
    expect(sent(false, (writer) => writer.data('a\r\n\x1b[2J'))).toBe('a\r\n\x1b[2J');
    expect(sent(true, (writer) => writer.data('a\r\n\x1b[2J'))).toBe('a\\r\n\\u001b[2J');
  });

  it('keeps progress in one line of a terminal, and out of a pipe', () => {
    expect(sent(true, (writer) => writer.replaceLine('a\nb'))).toBe('\r\x1b[Ka\\nb');
    expect(sent(false, (writer) => writer.replaceLine('a'))).toBe('');
  });
});
