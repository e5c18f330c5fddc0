// What agents of released versions get and compute. A change here would make them refuse their
// share, or lose a part of it. So `wire-format.json` may only gain items and fields.

import { readFileSync } from 'node:fs';
import { expect, it } from '@jest/globals';
import { shareDeltaSchema, shareSchema } from '@skein/contracts';
import { CommittedState, digestOf, KeptShare, type StateChange } from '@skein/share';

const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
const features = ['resume', 'records', 'services', 'ports', 'policy', 'encryption'];

function host(number: number, more: object = { features }): StateChange {
  const keys = [{ publicKey: `${String(number).repeat(42)}A=`, slot: 0 as const }];
  const facts = { id: `h${number}`, vtep: `192.0.2.${number}`, underlayMtu: 1500 };
  const record = { ...facts, state: 'up' as const, tunnel: { port: 51820, keys }, ...more };
  return { kind: 'host', id: record.id, record };
}

function endpoint(number: number, hostId: string, more: object = {}): StateChange {
  const id = `e${number}`;
  const place = { id, networkId: 'n1', host: hostId, mac: `02:42:0a:01:00:0${number}` };
  const record = { ...place, name: id, aliases: [], addresses: [`10.1.0.${number}/24`], ...more };
  return { kind: 'endpoint', id, record };
}

const options = { services: 'vip', policy: 'deny', encrypted: true } as const;
const shop = { id: 'n1', name: 'shop', vni: 7, internal: false, subnets, ...options };
const rule = { name: 'to-web', from: { any: true as const }, to: { service: 'web' } };
const port = { protocol: 'tcp' as const, port: 80, targetPort: 8080 };

const everyKind: StateChange[] = [
  { kind: 'network', id: 'n1', record: shop },
  host(1),
  host(2),
  host(3, {}),
  endpoint(2, 'h1', { service: 'web', aliases: ['my_web'], sandbox: { netns: '/run/netns/a' } }),
  endpoint(3, 'h2', { service: 'web', engine: 'docker', unready: 'starting' }),
  endpoint(4, 'h3'),
  { ...endpoint(5, 'h2'), kind: 'kept' } as StateChange,
  { kind: 'service', id: 'n1/web', record: { addresses: ['10.1.0.9'], isImplied: true } },
  { kind: 'ports', id: 'n1/web', record: { ports: [port] } },
  { kind: 'policy', id: 'n1', record: { rules: [rule], revision: 1 } },
  { kind: 'record', id: 'n1/db', record: { targets: ['192.0.2.80'] } },
];
const deletions = everyKind
  .filter(({ kind }) => kind !== 'host')
  .map(({ kind, id }): StateChange => ({ kind, id, record: null }));

/** Returns the share of the host, and the delta that takes its network away. */
function sentTo(hostId: string) {
  const state = new CommittedState();
  state.apply(everyKind);
  const snapshot = { share: state.shareOf(hostId), digest: state.digestOf(hostId) };
  const touched = state.apply(deletions.toReversed()).get(hostId)!;
  return {
    ...snapshot,
    delta: state.deltaOf(hostId, touched),
    digestAfter: state.digestOf(hostId),
  };
}

const recorded = JSON.parse(
  readFileSync(new URL('../../test/wire-format.json', import.meta.url), 'utf8'),
) as Record<string, ReturnType<typeof sentTo>>;

it('sends an agent what the previous release has sent it', () => {
  expect(JSON.stringify(sentTo('h1'))).toBe(JSON.stringify(recorded['h1']));
});

it('lets an agent read all of that, and get the same digest', () => {
  const { share, digest, delta, digestAfter } = recorded['h1']!;
  expect(shareSchema.parse(share)).toEqual(share);
  expect(shareDeltaSchema.parse(delta)).toEqual(delta);
  expect(digestOf(share)).toBe(digest);
  const kept = new KeptShare(share);
  expect({ share: kept.toShare(), digest: kept.digest }).toEqual({ share, digest });
  kept.apply(delta);
  expect(kept.digest).toBe(digestAfter);
});

it('has an item of every kind', () => {
  expect(Object.keys(recorded['h1']!.share).sort()).toEqual(Object.keys(shareSchema.shape).sort());
});
