// A relay that can't read: the nested devices send their packets between carrier addresses, inside the tunnel to the relay, which only
// forwards them.
//
//   vxlan1 ─► wgr0 ─► wg0 ══► relay: wg0 ─► wg0 ══► wg0 ─► wgr0 ─► vxlan1
//
// Trap: an allowed address belongs to one key, but a relay has two while it rotates. So a far host's carrier address has a second form,
// which is used only to and from a relay's key in slot 1. NAT converts it, so nested devices never
// see it.
//
// Each direction changes its form at its own time, so that NAT must keep no state: a tracked flow
// expires at once, and has the zone of its sender, so that no packet counts as its reply.

import type { KernelObject } from '@skein/kernel';
import { carrierAddress, carrierRange } from '@skein/share';
import { outerDevice } from '../names';
import { priorities } from '../marks';
import type { OwnKey, Slot } from './tunnel-plan';
import { filterChain, natChain, routeChain, sysctlsIn, tableWith } from '../tables';

const own = { purpose: 'relay', table: 'ip skein-relay' };
const secondRange = '248.0.0.0/6';
/** The bits of the first byte in which the two forms differ. */
const formBits = 244 ^ 248;
const otherForm = (field: string): string => `ip ${field} ^ ${formBits}.0.0.0`;
/** Before fragments are joined, which only tracked packets need. */
const beforeTracking = -450;

/** In the tunnel namespace, so it is the same on all hosts. */
export const nestedPort = (slot: Slot): number => 51_830 + slot;

/** The carrier address of a key, as the relay's key in this slot has it. */
export function carriedAddress(publicKey: string, relaySlot: Slot): string {
  const address = carrierAddress(publicKey);
  if (relaySlot === 0) return address;
  return address.replace(/^\d+/, (first) => String(Number(first) ^ formBits));
}

/** Packets for this key go to its relay's key in slot 1. */
export function viaSecondKey(netns: string, publicKey: string): KernelObject {
  return { kind: 'element', netns, ...own, set: 'sk-via-second', key: carrierAddress(publicKey) };
}

const markOf = (slot: Slot): number => 1 << slot;

export function relayRules(
  netns: string,
  keys: readonly OwnKey[],
  isRelay: boolean,
): KernelObject[] {
  const place = { netns, ...own };
  const tracking = (matches: readonly string[]): string[] => [
    ...matches.map((match) => `${match} goto sk-tracked`),
    'notrack',
  ];
  const isNested = (slot: Slot): string => `ip daddr ${carrierRange} udp sport ${nestedPort(slot)}`;
  const viaSecond = 'ip daddr @sk-via-second';
  const relaysBySecondKey = isRelay && keys.some(({ slot }) => slot === 1);
  const arriving = tracking([
    `ip saddr ${secondRange}`,
    `ip daddr ${secondRange}`,
    ...(relaysBySecondKey ? [`ip saddr ${carrierRange}`] : []),
  ]);
  const leaving = tracking([
    viaSecond,
    ...keys.map(
      ({ publicKey, slot }) => `${isNested(slot)} ip saddr != ${carrierAddress(publicKey)}`,
    ),
  ]);
  // Each nested device leaves by the outer one of its key: the relay allows that key no other source.
  const marking = keys.map(({ slot }) => `${isNested(slot)} meta mark set ${markOf(slot)}`);
  const sources = [
    ...keys.map(
      ({ publicKey, slot }) => `meta mark ${markOf(slot)} snat ip to ${carrierAddress(publicKey)}`,
    ),
    `oifname "${outerDevice(1)}" snat ip to ${otherForm('saddr')}`,
  ];
  // `ip protocol` also matches fragments.
  const forwarded = [
    `ip saddr ${carrierRange} ip daddr ${carrierRange} ip protocol udp accept`,
    'drop',
  ];
  // The relay can send from any carrier address, so these reach nothing but the nested devices.
  const received = [
    `udp dport ${nestedPort(0)}-${nestedPort(1)} accept`,
    ...[carrierRange, secondRange].map((range) => `ip saddr ${range} drop`),
  ];
  const toFirst = [`ip daddr ${secondRange} dnat ip to ${otherForm('daddr')}`];
  const fromFirst = [`ip saddr ${secondRange} snat ip to ${otherForm('saddr')}`];
  const toSecond = [`${viaSecond} dnat ip to ${otherForm('daddr')}`];
  const { destinationNat, sourceNat } = priorities;
  return [
    { kind: 'set', ...place, name: 'sk-via-second', type: 'ipv4_addr' },
    // The last two bytes of the source address.
    { kind: 'chain', ...place, name: 'sk-tracked', rules: ['ct zone set @nh,112,16'] },
    ...tableWith(place, {
      'sk-arriving': filterChain(beforeTracking, arriving, 'prerouting'),
      'sk-to-first': natChain(destinationNat, toFirst, 'prerouting'),
      input: filterChain(-20, received),
      'sk-from-first': natChain(sourceNat, fromFirst, 'input'),
      forward: filterChain(0, forwarded),
      'sk-leaving': filterChain(beforeTracking, leaving, 'output'),
      'sk-marking': routeChain(destinationNat - 1, marking, 'output'),
      'sk-to-second': natChain(destinationNat, toSecond, 'output'),
      'sk-sources': natChain(sourceNat, sources, 'postrouting'),
    }),
    ...sysctlsIn({ netns, purpose: own.purpose }, { 'netfilter/nf_conntrack_udp_timeout': 0 }),
  ];
}

export function relayRoutes(netns: string, keys: readonly OwnKey[]): KernelObject[] {
  const { purpose } = own;
  return keys.flatMap(({ slot }): KernelObject[] => {
    const routeTable = 100 + slot;
    const table = { netns, purpose, routeTable };
    return [
      { kind: 'rule', ...table, family: 'ipv4', priority: routeTable, mark: markOf(slot) },
      { kind: 'route', ...table, device: outerDevice(slot), prefix: '0.0.0.0/0' },
    ];
  });
}
