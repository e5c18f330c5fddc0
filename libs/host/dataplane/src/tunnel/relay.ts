// A relay that can't read: the nested devices send their packets between carrier addresses, inside the tunnel to the relay, which only
// forwards them.
//
//   vxlan1 ─► wgr0 ─► wg0 ══► relay: wg0 ─► wg0 ══► wg0 ─► wgr0 ─► vxlan1
//
// Trap: an allowed address belongs to one key, but a relay has two while it rotates. So a far host's carrier address has a second form,
// which is used only to and from a relay's key in slot 1. The rules convert it without state, so nested devices never see it.

import type { KernelObject } from '@skein/kernel';
import { carrierAddress, carrierRange } from '@skein/share';
import { outerDevice } from '../names';
import type { OwnKey, Slot } from './tunnel-plan';
import { tableWith } from '../tables';

const own = { purpose: 'relay', table: 'ip skein-relay' };
const secondRange = '248.0.0.0/6';
/** The bits of the first byte in which the two forms differ. */
const formBits = 244 ^ 248;
const convert = (field: string): string => `ip ${field} set ip ${field} ^ ${formBits}.0.0.0`;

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

export function relayRules(netns: string, keys: readonly OwnKey[]): KernelObject[] {
  const normalized = ['saddr', 'daddr'].map((at) => `ip ${at} ${secondRange} ${convert(at)}`);
  // Each nested device leaves by the outer one of its key: the relay allows that key no other source.
  const ofSlots = keys.map(
    ({ publicKey, slot }) =>
      `ip daddr ${carrierRange} udp sport ${nestedPort(slot)} ip saddr set ${carrierAddress(publicKey)} meta mark set ${markOf(slot)}`,
  );
  // `ip protocol` also matches fragments.
  const isCarried = `ip saddr ${carrierRange} ip daddr ${carrierRange} ip protocol udp`;
  const forwarded = [
    `${isCarried} oifname "${outerDevice(1)}" ${convert('saddr')} accept`,
    `${isCarried} accept`,
    'drop',
  ];
  // The relay can send from any carrier address, so these reach nothing but the nested devices.
  const received = [
    `udp dport ${nestedPort(0)}-${nestedPort(1)} accept`,
    `ip saddr ${carrierRange} drop`,
  ];
  return [
    { kind: 'set', netns, ...own, name: 'sk-via-second', type: 'ipv4_addr' },
    ...tableWith(
      { netns, ...own },
      {
        prerouting: ['filter', 'prerouting', -300, normalized],
        input: ['filter', 'input', -20, received],
        forward: ['filter', 'forward', 0, forwarded],
        output: ['route', 'output', 0, [...ofSlots, `ip daddr @sk-via-second ${convert('daddr')}`]],
      },
    ),
  ];
}

export function relayRoutes(netns: string, keys: readonly OwnKey[]): KernelObject[] {
  const { purpose } = own;
  return keys.flatMap(({ slot }): KernelObject[] => {
    const routeTable = 100 + slot;
    const table = { netns, purpose, routeTable };
    return [
      {
        kind: 'rule',
        ...table,
        family: 'ipv4',
        priority: routeTable,
        mark: markOf(slot),
        isExact: true,
      },
      { kind: 'route', ...table, device: outerDevice(slot), prefix: '0.0.0.0/0' },
    ];
  });
}
