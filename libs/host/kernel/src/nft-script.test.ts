import { expect, it } from '@jest/globals';
import type { Change } from './kernel';
import { nftTransactions } from './nft-script';
import type { FirewallObject } from './objects';

const place = { netns: 'host', table: 'inet t' };
const removal = (object: FirewallObject): Change => ({ action: 'remove', object, reason: 'test' });

it('keeps all that a packet in the former rules may read until the second transaction', () => {
  const transactions = nftTransactions([
    removal({ kind: 'chain', ...place, name: 'vni101', rules: [] }),
    removal({ kind: 'set', ...place, name: 'gone', type: 'ipv4_addr' }),
    removal({ kind: 'element', ...place, set: 'gone', key: '192.0.2.1' }),
    removal({ kind: 'element', ...place, set: 'kept', key: '192.0.2.2' }),
  ]);
  expect(transactions.map((script) => script.split('\n'))).toEqual([
    [
      'add chain inet t vni101',
      'flush chain inet t vni101',
      'delete element inet t kept { 192.0.2.2 }',
    ],
    [
      'delete element inet t gone { 192.0.2.1 }',
      'delete chain inet t vni101',
      'delete set inet t gone',
    ],
  ]);
});
