// Cases that random requests do not reach: large values, half-closed streams, and etcd3gw. Each runs on etcd and on Skein.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, it } from '@jest/globals';
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  type KeyValue,
} from '@skein/etcd-protocol';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { EtcdClient, type Answer } from './etcd-client';

const lacksEtcd3gw = existsSync('/usr/lib/python3/dist-packages/etcd3gw')
  ? null
  : 'not installed: apt install python3-etcd3gw';

const withEtcd3gw = `
import sys, etcd3gw
host, port = sys.argv[1].split(':')
client = etcd3gw.Etcd3Client(host=host, port=int(port), api_path='/v3/')
client.session.trust_env = False
lease = client.lease(60)
client.put('gw/leased', 'value', lease=lease)
print(lease.refresh(), lease.keys(), lease.revoke(), client.get('gw/leased'))
first, second = client.lock('gw'), client.lock('gw')
print(first.acquire(), second.acquire(), first.release(), second.acquire(), second.release())
`;

const text = (value: string): Buffer => Buffer.from(value);
const under = (prefix: string) => ({ key: text(`${prefix}/`), rangeEnd: text(`${prefix}0`) });
/** Not valid UTF-8. */
const binary = (bytes: number, mark = 0): Buffer => Buffer.alloc(bytes, 0x80 + mark);

/** The keys in an answer, each with the length and digest of its value. */
function valuesIn(found: unknown): string[] {
  if (typeof found !== 'object' || found === null || Buffer.isBuffer(found)) return [];
  const { key, value } = found as Partial<KeyValue>;
  if (key === undefined || value === undefined) return Object.values(found).flatMap(valuesIn);
  return [`${key} ${value.length} ${createHash('sha256').update(value).digest('hex')}`];
}

export function describeLikeEtcd(addresses: () => { etcd: string; skein: string }): void {
  /** Returns what both have found. */
  async function onBoth(run: (client: EtcdClient) => Promise<unknown>): Promise<string[]> {
    const found: string[][] = [];
    for (const address of [addresses().etcd, addresses().skein]) {
      const client = new EtcdClient(address);
      found.push(valuesIn(await run(client).finally(() => client.close())));
    }
    expect(found[1]).toEqual(found[0]);
    return found[1] ?? [];
  }

  const accepted = async (answer: Promise<Answer>): Promise<unknown> => {
    const { response, text: refusal } = await answer;
    expect(refusal).toBeUndefined();
    return response;
  };
  const put = (client: EtcdClient, key: string, value: Buffer) =>
    accepted(client.ask('put', PutRequest.fromPartial({ key: text(key), value })));

  describe('like etcd', () => {
    it('sends the previous values of large events, also on a half-closed stream', async () => {
      const values = await onBoth(async (client) => {
        const watch = client.watch();
        watch.create({ ...under('events'), prevKv: true });
        watch.halfClose();
        await eventually(() => expect(watch.answers).toHaveLength(1));
        for (const mark of [1, 2, 3]) await put(client, 'events/a', binary(380_000, mark));
        await eventually(() => expect(watch.events.get(0n)).toHaveLength(3));
        watch.end();
        return watch.events.get(0n);
      });
      expect(values).toHaveLength(5);
    });

    it('returns all previous values of a large deletion', async () => {
      const values = await onBoth(async (client) => {
        for (let n = 0; n < 40; n += 1) await put(client, `deleted/${n}`, binary(200_000, n));
        const request = DeleteRangeRequest.fromPartial({ ...under('deleted'), prevKv: true });
        return accepted(client.ask('deleteRange', request));
      });
      expect(values).toHaveLength(40);
    });

    it('returns all previous values of a transaction, each once', async () => {
      const values = await onBoth(async (client) => {
        for (const key of ['txn/a', 'txn/b', 'txn/c', 'txn-d', 'txn-e']) {
          await put(client, key, binary(300_000, key.charCodeAt(4) % 16));
        }
        const replaced = (key: string) => ({ requestPut: { key: text(key), prevKv: true } });
        const success = [
          { requestDeleteRange: { key: text('txn/a') } },
          { requestDeleteRange: { ...under('txn'), prevKv: true } },
          { requestTxn: { success: [replaced('txn-d'), replaced('txn-new')] } },
          replaced('txn-e'),
        ];
        return accepted(client.ask('txn', TxnRequest.fromPartial({ success })));
      });
      expect(values).toHaveLength(4);
    });

    it.each([
      ['200 KB of control characters', [Buffer.alloc(200_000, 1)]],
      ['383 KiB of control characters', [Buffer.alloc(383 * 1_024, 1)]],
      ['two texts of 390 KB', [Buffer.alloc(390_000, 'a'), Buffer.alloc(390_000, 'b')]],
      ['two binary values of 290 KB', [binary(290_000), binary(290_000, 1)]],
    ])('takes %s in a transaction', async (name, written) => {
      const values = await onBoth(async (client) => {
        const success = written.map((value, at) => ({
          requestPut: { key: text(`${name}/${at}`), value },
        }));
        await accepted(client.ask('txn', TxnRequest.fromPartial({ success })));
        return accepted(client.ask('range', RangeRequest.fromPartial(under(name))));
      });
      expect(values).toHaveLength(written.length);
    });

    it('refuses a request over its own limit with the error of etcd', async () => {
      const client = new EtcdClient(addresses().skein);
      const success = [0, 1].map((at) => ({
        requestPut: { key: text(`over/${at}`), value: Buffer.alloc(400_000, 'a') },
      }));
      const answer = await client.ask('txn', TxnRequest.fromPartial({ success }));
      client.close();
      expect(answer).toEqual({ code: 3, text: 'etcdserver: request is too large' });
    });
  });

  describeWherePossible(lacksEtcd3gw, 'etcd3gw', () => {
    it.each(['etcd', 'skein'] as const)('uses leases and locks of %s', async (store) => {
      const args = ['-c', withEtcd3gw, addresses()[store]];
      const { stdout } = await promisify(execFile)('/usr/bin/python3', args);
      expect(stdout).toBe("60 [b'gw/leased'] True []\nTrue False True True True\n");
    });
  });
}
