// The objects for devices. test/stack/devices.test.ts shows what a real kernel does with them.

import { expect, it } from '@jest/globals';
import type { KernelObject } from '@skein/kernel';
import { endpoint, settings, share, web } from '../../test';
import { DesiredState } from '../desired-state';
import { deviceLink, isVethName } from '../names';
import type { OverlayEndpoint } from '../share';
import { expiriesInKernel } from './devices';

const entry = { hostKey: 'host', port: 51_840 };
const deviceOf = (at: number, expiresAt?: number, host = 'h1'): OverlayEndpoint =>
  endpoint(at, host, { device: { ...entry, publicKey: `key ${at}`, expiresAt } });

function stateWith(devices: OverlayEndpoint[], nowMs = 0): DesiredState {
  const state = new DesiredState(settings);
  const deviceHosts = [...new Set(devices.map(({ host }) => host))].map((host) => ({
    host,
    ...entry,
  }));
  state.devices.setTime(nowMs);
  state.setShare({ ...share, networks: [{ ...web, deviceHosts }], endpoints: devices });
  return state;
}

function objectsOf(state: DesiredState): KernelObject[] {
  state.devices.settle();
  return [...state.kernel.wantedIn('sk-100').values()];
}

const peersOf = (state: DesiredState): string[] =>
  objectsOf(state).flatMap((each) => (each.kind === 'peer' ? each.publicKey : []));

const rulesOf = (state: DesiredState, chain: string): readonly string[] =>
  objectsOf(state).flatMap((each) =>
    each.kind === 'chain' && each.name === chain ? each.rules : [],
  );

it('takes from each device only its own address', () => {
  expect(objectsOf(stateWith([deviceOf(7)]))).toContainEqual(
    expect.objectContaining({ kind: 'peer', publicKey: 'key 7', allowed: ['10.1.0.7/32'] }),
  );
});

it('has neither an interface nor a peer for a device that enters at another host', () => {
  const objects = objectsOf(stateWith([deviceOf(7, undefined, 'h2')]));
  expect(objects.filter(({ purpose }) => purpose === 'device')).toEqual([]);
  expect(objects).toContainEqual(
    expect.objectContaining({ kind: 'neighbor', address: '10.1.0.7' }),
  );
});

it('names the interface so that an older agent, which knows no guards for it, deletes it', () => {
  expect(isVethName(deviceLink)).toBe(true);
});

it('drops the peer of a device at its expiry, and never makes one after it', () => {
  const devices = [deviceOf(7, 5_000), deviceOf(8, 9_000), deviceOf(9)];
  const state = stateWith(devices, 4_999);
  expect(peersOf(state)).toEqual(['key 7', 'key 8', 'key 9']);
  expect([state.devices.dueAt(4_999), state.devices.dueAt(5_000)]).toEqual([[], ['sk-100']]);
  state.devices.setTime(5_000);
  expect(peersOf(state)).toEqual(['key 8', 'key 9']);
  expect(peersOf(stateWith(devices, 9_000))).toEqual(['key 9']);
});

it('tells the firewall the expiries, in their order', () => {
  expect(rulesOf(stateWith([deviceOf(7, 9_000), deviceOf(8, 5_000)]), 'sk-expiries')).toEqual([
    `iifname != "${deviceLink}" accept`,
    'meta time < 5 accept',
    'ip saddr 10.1.0.8 drop',
    'meta time < 9 accept',
    'ip saddr 10.1.0.7 drop',
  ]);
});

it('shuts all devices out when more have expired than the firewall knows of', () => {
  const devices = Array.from({ length: 2_000 }, (_, at) => deviceOf(at + 10, (at + 1) * 1_000));
  const state = stateWith(devices);
  expect(rulesOf(state, 'sk-expiries').slice(-2)).toEqual([
    `meta time < ${expiriesInKernel + 1} accept`,
    'drop',
  ]);
  state.devices.setTime(1_990_000);
  expect(peersOf(state)).toHaveLength(10);
  expect(rulesOf(state, 'sk-expiries').at(-1)).toMatch(/saddr/);
});

it('wants nothing more when the last device is gone', () => {
  const state = stateWith([deviceOf(7, 5_000)]);
  expect(peersOf(state)).toHaveLength(1);
  state.setShare({ ...share, networks: [{ ...web, deviceHosts: [] }], endpoints: [] });
  expect(objectsOf(state)).toEqual(objectsOf(stateWith([])));
});
