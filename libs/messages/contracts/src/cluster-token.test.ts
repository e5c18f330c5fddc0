import { describe, expect, it } from '@jest/globals';
import { formatClusterToken, parseClusterToken } from './cluster-token';

const token = {
  addresses: ['192.0.2.1', '2001:db8::2'],
  port: 8_480,
  fingerprint: `00${'a7'.repeat(31)}`,
  joinToken: `skein-join-4kz0w1qd-${Buffer.alloc(32, 0xfb).toString('base64url')}`,
};
const text = formatClusterToken(token);

describe('the token of skein join', () => {
  it('is one word after its prefix', () => expect(text).toMatch(/^skein1-[a-z2-7]+$/));

  it.each([1, 2, 3, 4, 5])('keeps %d addresses', (count) => {
    const addresses = Array.from({ length: count }, (_, at) => `192.0.2.${at}`);
    const made = { ...token, addresses };
    expect(parseClusterToken(formatClusterToken(made))).toEqual(made);
  });

  it('keeps DNS names of any length, also that of an address', () => {
    const longest = `${'a.'.repeat(126)}a`;
    const made = { ...token, addresses: ['m1.x', 'm2.example.local', longest, '192.0.2.1', 'm'] };
    expect(parseClusterToken(formatClusterToken(made))).toEqual(made);
  });

  it.each([
    ['as it is', text],
    ['in capitals', text.toUpperCase()],
    ['in quotes', ` "${text}"\r\n`],
    ['wrapped', text.replace(/.{60}/g, '$&\n  ')],
    ['with its command', `  sudo skein join ${text}\n`],
  ])('is read %s', (_, given) => expect(parseClusterToken(given)).toEqual(token));

  it('is refused if its end is missing, or any letter has changed', () => {
    for (let at = 'skein1-'.length; at < text.length - 1; at += 1) {
      const changed = text.slice(0, at) + (text[at] === 'a' ? 'b' : 'a') + text.slice(at + 1);
      for (const given of [changed, text.slice(0, at), `${text.slice(0, at)}0${text.slice(at)}`]) {
        expect(() => parseClusterToken(given)).toThrow('incomplete or changed');
      }
    }
  });

  it.each([
    ['', 'begins with skein1-'],
    ['SWMTKN-1-abc', 'begins with skein1-'],
    [token.joinToken, 'agent install'],
  ])('is not %j', (given, message) => expect(() => parseClusterToken(given)).toThrow(message));
});
