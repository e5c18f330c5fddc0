import { expect, it } from '@jest/globals';
import type { Share, ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { keepEncrypted } from './kept-encryption';

const clear: ShareNetwork = {
  id: 'n1',
  name: 'db',
  vni: 1,
  mtu: 1_450,
  internal: false,
  subnets: [],
};
const kept = { ...clear, mtu: 1_390, encrypted: true, timesDecrypted: 1 };
const endpoints = [{ networkId: 'n1' } as ShareEndpoint];

it.each<[string, Partial<Share>, ShareNetwork[], number]>([
  ['is encrypted', { networks: [kept] }, [kept], 0],
  ['lacks the option', { networks: [clear] }, [kept], 1],
  ['was clear before', { networks: [{ ...clear, timesDecrypted: 1 }] }, [kept], 1],
  ['is in an earlier stage', { networks: [{ ...clear, encryptionStage: 'moving' }] }, [kept], 1],
  ['is missing, but not its endpoints', { endpoints }, [kept], 1],
  ['is gone', {}, [], 0],
])('programs a kept network that %s', (_, given, wanted, overruled) => {
  const result = keepEncrypted({ hosts: [], networks: [], endpoints: [], ...given }, [kept]);
  expect([result.share.networks, result.encrypted]).toEqual([wanted, wanted]);
  expect(result.overruled).toHaveLength(overruled);
});

it('lets go of a network whose encryption was turned off since', () => {
  const networks = [{ ...clear, encryptionStage: 'moving' as const, timesDecrypted: 2 }];
  const share = { hosts: [], networks, endpoints };
  expect(keepEncrypted(share, [kept])).toEqual({ share, encrypted: [], overruled: [] });
});
