// kube-apiserver with Skein as its etcd.

import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';
import { ConsensusCluster, replicaIds } from '../consensus/consensus-cluster';
import { clientProgram } from '../support/client-programs';
import { describeWherePossible } from '../support/where-possible';
import { startKubeApiserver, type KubeApiserver } from './kube-apiserver';

const program = clientProgram('kube-apiserver');
const secrets = '/api/v1/namespaces/default/secrets';

interface Change {
  readonly type: string;
  readonly object: { readonly metadata?: { readonly name?: string } };
}

describeWherePossible(program.lacking, 'kube-apiserver', () => {
  let cluster: ConsensusCluster;
  let kube: KubeApiserver;

  beforeAll(async () => {
    const ports = new Map<string, number>();
    for (const id of replicaIds) ports.set(id, await freePort());
    const env = (id: string) => ({ SKEIN_ETCD_PORT: `${ports.get(id)}`, SKEIN_ETCD_AUTH: 'off' });
    cluster = await ConsensusCluster.start({ env });
    await cluster.leader();
    const endpoints = [...ports.values()].map((port) => `127.0.0.1:${port}`);
    kube = await startKubeApiserver(cluster, program.path, endpoints);
    for (const path of ['/readyz', '/api/v1/namespaces/default']) {
      let last: unknown;
      const isThere = async () => (last = await statusOf('GET', path).catch(String)) === 200;
      await eventually(isThere, 60_000).catch(() => {
        throw new Error(`${path}: ${String(last)}\n${kube.log().slice(-3_000)}`);
      });
    }
  });
  afterAll(() => cluster?.stop());

  async function statusOf(method: string, path: string, body?: object): Promise<number> {
    return (await kube.send(method, path, body)).resume().statusCode ?? 0;
  }

  const secret = (name: string, value: Buffer) => ({
    metadata: { name },
    data: { value: value.toString('base64') },
  });

  /** A streaming list: the objects, a bookmark, and then the changes. */
  async function streamed(name: string): Promise<string[]> {
    const query = new URLSearchParams({
      watch: 'true',
      sendInitialEvents: 'true',
      allowWatchBookmarks: 'true',
      resourceVersionMatch: 'NotOlderThan',
      fieldSelector: `metadata.name=${name}`,
    });
    const input = await kube.send('GET', `${secrets}?${query}`);
    expect(input.statusCode).toBe(200);
    const seen: string[] = [];
    createInterface({ input })
      .on('line', (line) => seen.push((JSON.parse(line) as Change).type))
      .on('error', () => undefined);
    await eventually(() => seen.length > 0 && seen.at(-1) !== 'ADDED');
    return seen;
  }

  it('streams a list, and keeps its watchers while a large object changes', async () => {
    expect(await statusOf('POST', secrets, secret('large', Buffer.alloc(385_000, 0x80)))).toBe(201);
    const seen = await streamed('large');
    expect(seen).toEqual(['ADDED', 'BOOKMARK']);
    const changed = secret('large', Buffer.alloc(385_000, 0x81));
    expect(await statusOf('PUT', `${secrets}/large`, changed)).toBe(200);
    expect(await statusOf('DELETE', `${secrets}/large`)).toBe(200);
    await eventually(() => expect(seen).toContain('DELETED'));
    expect(seen.filter((type) => type !== 'BOOKMARK')).toEqual(['ADDED', 'MODIFIED', 'DELETED']);
    expect(kube.log()).not.toContain('Terminating all watchers');
  });

  it('lists what was just written, also after the leader was killed', async () => {
    const seen = await streamed('after');
    await cluster.kill((await cluster.leader()).replicaId);
    const after = secret('after', Buffer.from('value'));
    await eventually(async () =>
      expect([201, 409]).toContain(await statusOf('POST', secrets, after)),
    );
    expect(await json(await kube.send('GET', secrets))).toMatchObject({
      items: [{ metadata: { name: 'after' } }],
    });
    await eventually(() => expect(seen).toContain('ADDED'));
  });
});
