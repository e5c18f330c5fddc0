import { describe, expect, it } from '@jest/globals';
import { formatPort, parsePorts, portsOverlap } from './port-text';

describe('ports as people type them', () => {
  it.each([
    ['8080:80', '8080:80/tcp'],
    ['53/UDP', '53:53/udp'],
    [' "8080 : 80 / Tcp" ', '8080:80/tcp'],
    ['127.0.0.1:8080:80', '127.0.0.1:8080:80/tcp'],
    ['LocalHost:8080', '127.0.0.1:8080:8080/tcp'],
    ['*:8080:80', '8080:80/tcp'],
    ['[2001:DB8:0::1]:53:5353/udp', '[2001:db8::1]:53:5353/udp'],
    ['7000-7009', '7000-7009:7000-7009/tcp'],
    ['7000 – 7009:8000-8009/udp', '7000-7009:8000-8009/udp'],
    ['80-80:81', '80:81/tcp'],
    ['80:8000, 443:8443\n53/udp;', '80:8000/tcp 443:8443/tcp 53:53/udp'],
    ['0.0.0.0:8080->80/tcp, :::8080->80/tcp', '0.0.0.0:8080:80/tcp [::]:8080:80/tcp'],
  ])('%j is %s', (text, clean) => {
    expect(parsePorts(text).map(formatPort).join(' ')).toBe(clean);
    expect(parsePorts(clean)).toEqual(parsePorts(text));
  });

  it.each([
    ['', 'expected [ADDRESS:]PORT'],
    ['http', 'expected [ADDRESS:]PORT'],
    ['8080:', 'expected [ADDRESS:]PORT'],
    ['example.org:80:80', 'expected [ADDRESS:]PORT'],
    ['80:80"; flush ruleset', 'expected [ADDRESS:]PORT'],
    ['0:80', 'from 1 to 65535'],
    ['80:65536', 'from 1 to 65535'],
    ['80/sctp', 'tcp or udp'],
    ['90-80', 'lowest port'],
    ['8000-8009:80', 'same length'],
    ['80:80-81', 'same length'],
    ['2001:db8::1:8080:80', 'in brackets'],
    ['[::1]:8080:80', 'use 127.0.0.1'],
    ['224.0.0.1:80:80', 'unicast'],
    ['[fe80::1]:80:80', 'link-local'],
    ['192.0.2.300:80:80', '255'],
  ])('%j is refused: %s', (text, reason) => {
    expect(() => parsePorts(text)).toThrow(reason);
  });
});

it.each([
  ['80:1 80:2', true],
  ['80 80/udp', false],
  ['80-89 89-95', true],
  ['80-89 90-95', false],
  ['80 127.0.0.1:80', true],
  ['192.0.2.1:80 192.0.2.2:80', false],
  ['0.0.0.0:80 192.0.2.2:80', true],
  ['0.0.0.0:80 [::]:80', false],
  ['[::]:80 [2001:db8::1]:80', true],
  ['192.0.2.32:80 192.0.3.1:80', true],
  ['192.0.2.32:80 192.0.3.2:80', false],
])('overlap of %s: %s', (text, expected) => {
  const [one, other] = parsePorts(text);
  expect([portsOverlap(one!, other!), portsOverlap(other!, one!)]).toEqual([expected, expected]);
});
