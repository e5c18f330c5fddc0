import { describe, expect, it } from '@jest/globals';
import { nameserversOf, searchDomainsOf } from './nameservers';

describe('nameservers of a host', () => {
  const read = (lines: string[], own: string[] = []) =>
    nameserversOf(lines.join('\n'), new Set(own));

  it('are those in valid nameserver lines, in order and without duplicates', () => {
    expect(
      read([
        '# nameserver 192.0.2.9',
        'search corp.example',
        'nameserver 192.0.2.1',
        '  nameserver\t2001:DB8::1 # second',
        'nameserver 192.0.2.1',
        'nameserver',
        'nameserver nowhere',
        'nameserver FE80::1%eth0',
      ]),
    ).toEqual(['192.0.2.1', '2001:db8::1', 'fe80::1%eth0']);
  });

  it('do not include this host’s own resolvers', () => {
    expect(read(['nameserver 169.254.83.107', 'nameserver 192.0.2.1'], ['169.254.83.107'])).toEqual(
      ['192.0.2.1'],
    );
  });

  it('are limited to three', () => {
    expect(read([1, 2, 3, 4].map((last) => `nameserver 192.0.2.${last}`))).toHaveLength(3);
  });
});

it.each([
  ['nameserver 192.0.2.1\n', []],
  ['search a.test\tb.test # c.test\n', ['a.test', 'b.test']],
  ['search a.test\ndomain b.test\n#search c.test', ['b.test']],
  ['search .\n', []],
])('the search domains of %j are %j', (text, domains) => {
  expect(searchDomainsOf(text)).toEqual(domains);
});
