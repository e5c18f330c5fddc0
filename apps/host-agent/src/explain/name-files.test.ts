import { expect, it } from '@jest/globals';
import { addressesInHosts, searchedNames } from './name-files';

it('finds a name and its aliases in /etc/hosts, but not in comments', () => {
  const hosts = '10.0.0.1\tweb DB\r\n# 10.0.0.2 db\n10.0.0.3 db2 # db\nnone db\n FD00:0::1 db';
  expect(addressesInHosts(hosts, 'db')).toEqual(['10.0.0.1', 'fd00::1']);
});

it.each([
  ['search a.test b.test.', 'db', ['db.a.test', 'db.b.test', 'db']],
  ['search a.test', 'db.shop', ['db.shop', 'db.shop.a.test']],
  ['search a.test\noptions edns0 ndots:0', 'db', ['db', 'db.a.test']],
  ['search a.test\noptions ndots:5', 'db.shop', ['db.shop.a.test', 'db.shop']],
  ['search a.test', 'db.', ['db']],
])('with %j, looks up %s as %j', (resolvConf, name, names) => {
  expect(searchedNames(resolvConf, name)).toEqual(names);
});

it("knows that Alpine uses no search domain with Docker's settings", () => {
  const resolvConf = 'search corp.example\noptions ndots:0';
  expect(searchedNames(resolvConf, 'wiki')).toEqual(['wiki', 'wiki.corp.example']);
  expect(searchedNames(resolvConf, 'wiki', 'musl')).toEqual(['wiki']);
});
