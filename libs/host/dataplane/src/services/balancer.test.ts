import { describe, expect, it } from '@jest/globals';
import { keyOf } from '@skein/kernel';
import type { SharedBackend } from '@skein/share';
import { a, b, hosts, settings, share, web } from '../../test';
import { slotsOf } from './backend-slots';
import { trackingSettings } from './balancer';
import { DesiredState } from '../desired-state';
import { entriesOf } from './entry-plan';
import type { OverlayService } from '../share';

const addressAt = (at: number): string => `10.1.${at >> 8}.${at & 255}`;
const backend = (at: number, more: Partial<SharedBackend> = {}): SharedBackend => ({
  endpointId: `e${at}`,
  host: 'h2',
  mac: b.mac,
  addresses: [addressAt(at)],
  state: 'serving',
  ...more,
});
const backends = (length: number) => Array.from({ length }, (_, at) => backend(at + 2));
const service = (at: number, more: Partial<OverlayService> = {}): OverlayService => ({
  id: `web/s${at}`,
  networkId: 'web',
  name: `s${at}`,
  addresses: [addressAt(50_000 + at)],
  backends: backends(3),
  ...more,
});
const port = { protocol: 'tcp', port: 8080, targetPort: 80 } as const;

function takeChanges({ kernel }: DesiredState): string[] {
  const byNetns = [...kernel.takeChanges()];
  for (const [netns] of byNetns) kernel.settle(netns, []);
  return byNetns.flatMap(([, all]) =>
    all.map(({ action, object }) => `${action} ${keyOf(object)}`),
  );
}

describe('affinity', () => {
  const slots = (list: SharedBackend[], self = 'h1') =>
    slotsOf(service(0, { backends: list, options: { affinity: 'client' } }), 'ipv4', self).targets;

  it.each([3, 20, 200])('moves only the clients of the one of %i backends that leaves', (count) => {
    const before = slots(backends(count));
    const after = slots(backends(count).slice(1));
    expect(new Set(before.filter((target, at) => after[at] !== target))).toEqual(
      new Set([addressAt(2)]),
    );
  });

  it('is the same on every host, whatever the order of the backends', () => {
    expect(slots(backends(9).reverse(), 'h2')).toEqual(slots(backends(9), 'h1'));
  });

  it('gives each of four backends about a quarter', () => {
    const all = slots(backends(4));
    const shares = [2, 3, 4, 5].map((at) => all.filter((each) => each === addressAt(at)).length);
    expect(Math.min(...shares) / all.length).toBeGreaterThan(0.18);
  });
});

it('each of 1,000 backends has one slot, and few slots change when one leaves', () => {
  const slots = (list: SharedBackend[]) => slotsOf(service(0, { backends: list }), 'ipv4', 'h1');
  const [before, after] = [slots(backends(1_000)), slots(backends(1_000).slice(1))];
  expect(after.targets.toSorted()).toEqual(after.serving.toSorted());
  expect(after.targets.filter((each, at) => each !== before.targets[at]).length).toBeLessThan(50);
});

it('a backend gets no slot in a family that it lacks', () => {
  const both = backend(9, { addresses: ['10.1.0.9', 'fd00:0::9'] });
  const { targets } = slotsOf(service(0, { backends: [backend(2), both] }), 'ipv6', 'h1');
  expect(targets).toEqual(['fd00::9']);
});

it('a change among 10,000 services touches only its own objects', () => {
  const services = Array.from({ length: 10_000 }, (_, at) => service(at));
  const desired = new DesiredState(settings);
  desired.setShare({ ...share, networks: [{ ...web, services: 'vip' }], services });
  takeChanges(desired);
  desired.changeServices([{ before: services[7], after: service(7, { backends: backends(2) }) }]);
  expect(takeChanges(desired)).toEqual([
    'put chain inet skein-services sk-random-2-ipv4',
    'put element inet skein-services sk-services-ipv4 10.1.195.87',
    'remove element inet skein-services sk-slots-ipv4 10.1.195.87 . 0x00000002',
    'put translation 10.1.195.87',
  ]);
});

it('a network without the option gets nothing for a service', () => {
  const desired = new DesiredState(settings);
  desired.setShare(share);
  takeChanges(desired);
  desired.changeServices([{ before: undefined, after: service(0) }]);
  expect(takeChanges(desired)).toEqual([]);
});

it('a host that only publishes gets rows for the backends, and keeps them while an endpoint needs them', () => {
  const networks = [{ ...web, entryHosts: ['h1'] }];
  const services = [service(0, { addresses: [], ports: [port], backends: [backend(6)] })];
  const desired = new DesiredState(settings);
  desired.setShare({ hosts, networks, endpoints: [], services });
  const rows = [`put fdb ${b.mac}`, 'put neighbor 10.1.0.6 on br0'];
  expect(takeChanges(desired)).toEqual(expect.arrayContaining(rows));
  desired.setShare({ hosts, networks, endpoints: [a, b], services });
  desired.setShare({ hosts, networks, endpoints: [a, b] });
  expect(takeChanges(desired).filter((change) => / (fdb|neighbor) /.test(change))).toEqual([
    'put neighbor 10.1.0.5 on br0',
    `put fdb ${a.mac}`,
  ]);
});

it('each protocol, port and address of a subnet has an entry address of its own', () => {
  const addresses = ['127.0.0.1', ...Array.from({ length: 256 }, (_, at) => `192.0.2.${at}`)];
  const ports = addresses.flatMap((address) =>
    [1, 65_535].flatMap((number) =>
      (['tcp', 'udp'] as const).map((protocol) => ({ ...port, protocol, port: number, address })),
    ),
  );
  const entries = entriesOf({ ...web, entryHosts: ['h1'] }, service(0, { ports }), 'h1');
  expect(new Set(entries.map(({ address }) => address)).size).toBe(ports.length);
  expect(entries.filter(({ address }) => !/^24[0-3]\./.test(address))).toEqual([]);
});

it('tracks a half-closed connection for as long as a bridge does', () => {
  const timeWait = { name: 'net/netfilter/nf_conntrack_tcp_timeout_time_wait', value: '120' };
  expect(trackingSettings('skein-1')).toContainEqual(expect.objectContaining(timeWait));
});
