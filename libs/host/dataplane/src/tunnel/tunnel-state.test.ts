// What a plan makes a host want, and what a change of it costs. test/kernel/tunnel/tunnel.test.ts
// shows the effect on a real kernel.

import { describe, expect, it } from '@jest/globals';
import { createHash } from 'node:crypto';
import { keyOf, type KernelObject } from '@skein/kernel';
import { tunnelAddress } from '@skein/share';
import { a, b, endpoint, settings, share, web } from '../../test';
import { DesiredState } from '../desired-state';
import { guardedNetworks, guardRenewal } from '../overlay/fencing';
import { receivedIn } from '../overlay/member-filter';
import { isPluggedRow } from '../overlay/row-text';
import type { OverlayShare } from '../share';
import type { PlannedPeer, TunnelPlan } from './tunnel-plan';

const keyFor = (name: string): string => createHash('sha256').update(name).digest('base64');
const own = { publicKey: keyFor('h1'), slot: 0, port: 51_830 } as const;

function peer(host: string, more: Partial<PlannedPeer> = {}): PlannedPeer {
  const publicKey = keyFor(host);
  return {
    host,
    keys: [{ publicKey, slot: 0 }],
    send: { ownKey: own.publicKey, peerKey: publicKey },
    ...more,
  };
}

const planOf = (...peers: PlannedPeer[]): TunnelPlan => ({ keys: [own], peers });
const withOptions = (options: Partial<typeof web>): OverlayShare => ({
  ...share,
  networks: [{ ...web, multicast: true, services: 'vip', entryHosts: ['h2', 'h3'], ...options }],
});

function stateOf(given: OverlayShare, plan?: TunnelPlan): DesiredState {
  const state = new DesiredState(settings);
  state.setTunnel(plan);
  state.setShare(given);
  return state;
}

function wantedBy({ kernel }: DesiredState): Record<string, KernelObject> {
  const all = [...kernel.namespaces].flatMap((netns) => [...kernel.wantedIn(netns).values()]);
  return Object.fromEntries(all.map((object) => [`${object.netns} ${keyOf(object)}`, object]));
}

function takeChanges({ kernel }: DesiredState): string[] {
  const changes = kernel.takeChanges();
  for (const netns of changes.keys()) kernel.settle(netns, []);
  return [...changes.values()].flat().map(({ action, object }) => `${action} ${object.kind}`);
}

describe('the devices of a network', () => {
  it.each([
    ['clear', {}, planOf(peer('h2')), ['vxlan0'], 'vxlan0'],
    [
      'clear, without a direct path',
      {},
      planOf(peer('h2', { isIndirect: true })),
      ['vxlan0', 'vxlan1'],
      'vxlan1',
    ],
    [
      'preparing',
      { encryptionStage: 'preparing' },
      planOf(peer('h2')),
      ['vxlan0', 'vxlan1'],
      'vxlan0',
    ],
    ['moving', { encryptionStage: 'moving' }, planOf(peer('h2')), ['vxlan0', 'vxlan1'], 'vxlan1'],
    ['encrypted', { encrypted: true }, planOf(peer('h2')), ['vxlan1'], 'vxlan1'],
    ['encrypted, without keys', { encrypted: true }, undefined, ['vxlan1'], undefined],
  ] as const)('%s', (_, options, plan, devices, port) => {
    const wanted = wantedBy(stateOf(withOptions(options), plan));
    const links = Object.values(wanted).flatMap((each) =>
      each.kind === 'link' && each.type === 'vxlan' ? each.name : [],
    );
    expect(links).toEqual(devices);
    expect((wanted[`sk-100 fdb ${b.mac}`] as { port?: string } | undefined)?.port).toBe(port);
  });

  it.each([planOf(peer('h2')), undefined])(
    'are such that nothing of an encrypted network names the underlay',
    (plan) => {
      const options = { encrypted: true, hasFloatingAddresses: true, onHostLoss: 'fence' } as const;
      const objects = Object.values(wantedBy(stateOf(withOptions(options), plan)));
      expect(objects.filter((each) => /vxlan0|192\.0\.2\.[23]/.test(JSON.stringify(each)))).toEqual(
        [],
      );
    },
  );

  it('are both open when the guard is renewed', () => {
    const { networks } = stateOf(withOptions({ encrypted: true, onHostLoss: 'fence' }));
    const [renewal] = guardedNetworks(networks).map((each) =>
      guardRenewal({ ...each, leftMs: 9, endWallMs: 1_000 }),
    );
    expect(JSON.stringify(renewal)).toMatch(/vxlan1\\" timeout.*time >= 1 oifname \\"vxlan\*/);
  });

  it('are no local ports in the text of a row', () => {
    expect(isPluggedRow('vxlan1 240.0.0.1')).toBe(false);
  });
});

it('a host without peers and encrypted networks has no tunnel namespace', () => {
  expect([...stateOf(share, planOf()).kernel.namespaces].sort()).toEqual(['host', 'sk-100']);
});

it('the traffic of a member is the sum of both paths', () => {
  const state = stateOf(
    { ...share, networks: [{ ...web, encryptionStage: 'moving' }] },
    planOf(peer('h2')),
  );
  const found = Object.values(wantedBy(state)).map((each) => ({
    ...each,
    counted: { packets: 2, bytes: 9 },
  }));
  expect(receivedIn(found)).toEqual([{ vni: 100, vtep: '192.0.2.2', frames: 4, bytes: 18 }]);
});

it('the wanted objects do not depend on the plans and shares before', () => {
  const second = { publicKey: keyFor('h2 again'), slot: 1 } as const;
  const plans = [
    undefined,
    planOf(peer('h2'), peer('h3', { isIndirect: true })),
    planOf(peer('h2', { isIndirect: true, relay: 'h3' }), peer('h3')),
    {
      ...planOf(
        peer('h2', { keys: [second], send: { ownKey: own.publicKey, peerKey: second.publicKey } }),
      ),
      isRelay: true,
    },
  ] as const;
  const shares = [
    share,
    { ...share, endpoints: [a] },
    withOptions({}),
    withOptions({ encrypted: true }),
  ];
  const steps = shares.flatMap((each) => plans.map((plan) => [each, plan] as const));
  for (const before of steps) {
    for (const [given, plan] of steps) {
      const state = stateOf(...before);
      state.setShare(given);
      state.setTunnel(plan);
      expect(wantedBy(state)).toEqual(wantedBy(stateOf(given, plan)));
    }
  }
});

it('a clear network has a device in the tunnel only while it has an endpoint behind it', () => {
  const state = stateOf({ ...share, endpoints: [a] }, planOf(peer('h2', { isIndirect: true })));
  const before = wantedBy(state);
  state.changeEndpoints([{ before: undefined, after: b }]);
  expect(wantedBy(state)).toHaveProperty(['sk-100 link vxlan1']);
  state.changeEndpoints([{ before: b, after: undefined }]);
  expect(wantedBy(state)).toEqual(before);
});

it("among 2,000 peers, one's new key costs only its own objects and rows", () => {
  const hosts = Array.from({ length: 2_000 }, (_, at) => ({
    id: `p${at}`,
    vtep: `10.9.${at >> 8}.${at & 255}`,
  }));
  const endpoints = hosts.map(({ id }, at) => endpoint(at + 10, id));
  const [, ...others] = hosts.map(({ id }) => peer(id));
  const state = stateOf(
    { hosts, networks: [{ ...web, encrypted: true }], endpoints },
    planOf(peer('p0'), ...others),
  );
  takeChanges(state);
  const added = { publicKey: keyFor('new'), slot: 1 } as const;
  const keys = [...peer('p0').keys, added];
  state.setTunnel(planOf(peer('p0', { keys }), ...others));
  expect(takeChanges(state)).toEqual(['put element', 'put route', 'put peer']);
  state.setTunnel(
    planOf(
      peer('p0', { keys, send: { ownKey: own.publicKey, peerKey: added.publicKey } }),
      ...others,
    ),
  );
  // Those of its endpoint and of its probe.
  expect(takeChanges(state)).toEqual(['put fdb', 'put fdb']);
  const destination = tunnelAddress(added.publicKey);
  expect(wantedBy(state)[`sk-100 fdb ${endpoints[0]?.mac}`]).toMatchObject({
    tunnel: { destination },
  });
});
