import { beforeAll, describe, expect, it } from '@jest/globals';
import { createHash } from 'node:crypto';
import { authorityFiles } from './authority-files';
import { makeKeys } from './cluster-keys';

const nowMs = 1_800_000_000_000;
const managers = [
  { id: 'h1', address: '192.0.2.1' },
  { id: 'h2', address: '2001:db8::2' },
];
let files: Record<string, string>;
beforeAll(async () => {
  const handOut = { folder: '/authority', servers: [], joinToken: false, managers, nowMs };
  files = await authorityFiles(await makeKeys({}, [], nowMs), handOut);
});
const linesOf = (name: string) => (files[name] ?? '').trim().split('\n');

describe("a manager's folder", () => {
  it('contains all files', () => {
    const own = Object.keys(files).filter((name) => name.startsWith('h2/'));
    expect(own).toHaveLength(17);
    expect(own.filter((name) => files[name] === '')).toEqual([]);
    expect(own.filter((name) => /keys\.json|client|people/.test(name))).toEqual([]);
  });

  it('gives each service its id and the address of NATS', () => {
    const urls = 'nats://192.0.2.1:4222,nats://[2001:db8::2]:4222';
    expect(linesOf('h2/common.env')).toContain(`SKEIN_NATS_URL='${urls}'`);
    expect(linesOf('h2/consensus.env')).toEqual(['SKEIN_REPLICA_ID=h2', 'SKEIN_VOTERS=h1,h2']);
    expect(linesOf('h2/registry.env')).toContain('SKEIN_REPLICA_ID=registry-h2');
    expect(linesOf('h2/agent.env')).toContain('SKEIN_VTEP=2001:db8::2');
    expect(linesOf('h2/nats.conf')).toContain('listen: "[2001:db8::2]:4222"');
    expect(files['h2/nats.conf']).toContain('routes: ["nats-route://192.0.2.1:6222"]');
  });

  it('contains a join token that all registries accept for this host only', () => {
    const [, id, secret = ''] =
      /^SKEIN_JOIN_TOKEN=skein-join-([a-z0-9]+)-([\w-]+)$/m.exec(files['h1/agent.env'] ?? '') ?? [];
    const digest = createHash('sha256').update(secret).digest('hex');
    const [, accepted = ''] =
      /^SKEIN_JOIN_TOKENS='(.*)'$/m.exec(files['h2/registry.env'] ?? '') ?? [];
    expect(JSON.parse(accepted)).toContainEqual({ id, digest, host: 'h1', declares: true });
  });
});
