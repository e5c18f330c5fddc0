import type { AddressInfo } from 'node:net';
import type { UntypedHandleCall } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { KVService, TxnResponse, type TxnRequest } from '@skein/etcd-protocol';
import { jsonGateway } from './json-gateway';

let hasLeader = true;
const received: TxnRequest[] = [];
const txn = (call: { request: TxnRequest }, answer: (error: null, reply: TxnResponse) => void) => {
  received.push(call.request);
  answer(null, TxnResponse.fromPartial({}));
};
const handlers = new Map([[KVService.txn.path, txn as unknown as UntypedHandleCall]]);
const server = jsonGateway({ handlers, hasLeader: () => hasLeader });
let url: string;

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());

it('takes names of fields in both forms that etcd takes', async () => {
  const key = 'aw==';
  const bodies = [
    {
      compare: [{ key, target: 'CREATE', createRevision: '2' }],
      success: [{ requestDeleteRange: { key, rangeEnd: 'bA==' } }],
    },
    {
      compare: [{ key, target: 'CREATE', create_revision: '2' }],
      success: [{ request_delete_range: { key, range_end: 'bA==' } }],
    },
  ];
  for (const body of bodies) {
    await fetch(`${url}/v3/kv/txn`, { method: 'POST', body: JSON.stringify(body) });
  }
  expect(received[0]).toMatchObject({
    compare: [{ createRevision: 2n }],
    success: [{ requestDeleteRange: { rangeEnd: Buffer.from('l') } }],
  });
  expect(received[1]).toEqual(received[0]);
});

it('is healthy only while there is a leader', async () => {
  expect((await fetch(`${url}/health`)).status).toBe(200);
  hasLeader = false;
  const answer = await fetch(`${url}/health`);
  expect([answer.status, await answer.json()]).toEqual([
    503,
    { health: 'false', reason: 'RAFT NO LEADER' },
  ]);
});
