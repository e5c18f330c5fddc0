import { describe, expect, it } from '@jest/globals';
import { parseEtcdAddress } from './store-address';

describe('the address of an etcd', () => {
  it.each([
    ['etcd://h1:2379', ['h1:2379'], false, ''],
    ['etcd://h1,h2:2380,10.0.0.1', ['h1:2379', 'h2:2380', '10.0.0.1:2379'], false, ''],
    ['etcds://[fd00::1]:2379/cluster-a', ['[fd00::1]:2379'], true, 'cluster-a'],
  ])('%s', (text, members, isSecure, prefix) => {
    expect(parseEtcdAddress(text)).toEqual({ members, isSecure, prefix });
  });

  it.each([
    ['h1:2379', 'etcd://HOST:PORT'],
    ['http://h1:2379', 'etcd://HOST:PORT'],
    ['etcd://h1:99999', "'h1:99999'"],
    ['etcd://h1,,h2', "''"],
    ['etcd://root:secret@h1', 'SKEIN_STORE_PASSWORD_FILE'],
  ])('refuses %s and says what is wrong, without a password', (text, reason) => {
    expect(() => parseEtcdAddress(text)).toThrow(reason);
    expect(() => parseEtcdAddress(text)).not.toThrow('secret');
  });
});
