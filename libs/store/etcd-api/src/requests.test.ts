import { expect, it } from '@jest/globals';
import { TxnRequest } from '@skein/etcd-protocol';
import { writes } from './requests';

const requestPut = { key: Buffer.from('k') };
const requestRange = requestPut;

it.each([
  [false, {}],
  [false, { success: [{ requestRange }, { requestTxn: { failure: [{ requestRange }] } }] }],
  [true, { failure: [{ requestTxn: { success: [{ requestDeleteRange: {} }] } }] }],
  // A message may have several operations where the protocol allows one.
  [true, { success: [{ requestPut, requestTxn: {} }] }],
  [true, { success: [{ requestPut, requestRange }] }],
])('says %s for the writes of %j', (expected, request) => {
  expect(writes(TxnRequest.fromPartial(request))).toBe(expected);
});
