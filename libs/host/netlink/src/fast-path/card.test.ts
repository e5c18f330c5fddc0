import { expect, it } from '@jest/globals';
import type { UnderlayLink } from '../underlay-link';
import { cardRefusal, type CardSetting } from './card';

const device = { name: 'ens192', gsoMaxBytes: 65_536, tsoMaxBytes: 65_536 };
const card = { index: 2, type: undefined, bus: 'pci', mac: '00:50:56:00:00:01', mtu: 1_500 };
const link: UnderlayLink = { ...card, name: device.name, devices: [device] };
const limited = { ...link, devices: [{ ...device, tsoMaxBytes: 1_000 }] };

it.each<[string, UnderlayLink | null, string, CardSetting, RegExp]>([
  ['an untested driver', link, '192.0.2.1', 'auto', /on ens192, set SKEIN_FAST_PATH_CARD=true/],
  ['the setting', { ...link, bus: 'virtio' }, '192.0.2.1', false, /SKEIN_FAST_PATH_CARD is false/],
  ['an underlay of IPv6', link, '2001:db8::1', true, /IPv6/],
  ['a VPN without MACs', { ...link, mac: '' }, '192.0.2.1', true, /not on an Ethernet device/],
  ['an address on lo', { ...link, devices: [] }, '192.0.2.1', true, /not on an Ethernet device/],
  ['a limit of segments', limited, '192.0.2.1', true, /gso_max_segs or tso_max_size of ens192/],
  ['a missing address', null, '192.0.2.1', true, /not on an Ethernet device/],
])('keeps the fast path off the card because of %s', async (_, given, vtep, setting, reason) => {
  expect(await cardRefusal(given, vtep, setting)).toMatch(reason);
});
