// Decides which backends of a service get new connections on this host. The kernel picks one of a list of slots, at random or by a hash of
// the client's address.

import type { Family } from '@skein/kernel';
import { canonical } from '../address-text';
import { hash32 } from '../names';
import type { OverlayService } from '../share';
import { familyOfAddress } from '../uplink-plan';

/** With affinity, up to this many backends share few slots. Clients move when a service crosses this number. */
const fewBackends = 32;
const affinitySlots = { few: 256, many: 2_048 };

export interface Slots {
  readonly choice: 'random' | 'client';
  /** The address in each slot. None: connections are refused. */
  readonly targets: readonly string[];
  /** The addresses of all backends in these states, also of those without a slot. */
  readonly serving: readonly string[];
  readonly draining: readonly string[];
}

export function slotsOf(
  { backends, options, toReset }: OverlayService,
  family: Family,
  self: string,
): Slots {
  const [serving, draining, local]: [string[], string[], string[]] = [[], [], []];
  for (const { endpointId, addresses, state, host } of backends) {
    const given = addresses.find((each) => familyOfAddress(each) === family);
    if (given === undefined || state === 'gone' || toReset?.includes(endpointId)) continue;
    const address = canonical(given);
    (state === 'serving' ? serving : draining).push(address);
    if (state === 'serving' && host === self) local.push(address);
  }
  const chosen = options?.prefersLocal === true && local.length > 0 ? local : serving;
  if (options?.affinity !== 'client' || chosen.length < 2)
    return { choice: 'random', targets: settled(chosen), serving, draining };
  return { choice: 'client', targets: rendezvous(chosen), serving, draining };
}

/** Up to this many addresses, it costs little if all of them change their slot. */
const fewSlots = 16;

/** Orders the addresses so that few change their slot when one comes or goes: each takes the first free slot in a sequence of its own. */
function settled(addresses: readonly string[]): readonly string[] {
  const { length } = addresses;
  if (length <= fewSlots) return addresses;
  // The sequences must not depend on the number of addresses, so they also have slots that do not exist.
  const bits = Math.max(10, Math.ceil(Math.log2(length)));
  const slots = new Array<string>(length);
  for (const address of addresses) {
    for (let state = hash32(address); ;) {
      // It passes all 32-bit numbers (Numerical Recipes), so it finds the last free slot too.
      state = Math.imul(state, 1_664_525) + 1_013_904_223;
      const slot = state >>> (32 - bits);
      if (slot >= length || slots[slot] !== undefined) continue;
      slots[slot] = address;
      break;
    }
  }
  return slots;
}

/**
 * Each slot goes to the address with the highest hash of both. So all hosts agree, and a backend that comes or goes moves only its own
 * slots.
 */
function rendezvous(addresses: readonly string[]): string[] {
  const seeds = Int32Array.from(addresses, (address) => hash32(address));
  const length = affinitySlots[addresses.length <= fewBackends ? 'few' : 'many'];
  return Array.from({ length }, (_, slot) => {
    const salt = hash32(String(slot));
    let [winner, highest] = [0, -Infinity];
    for (let at = 0; at < seeds.length; at += 1) {
      const mixed = Math.imul((seeds[at] as number) ^ salt, 0x85ebca6b);
      const score = Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35);
      if (score <= highest) continue;
      winner = at;
      highest = score;
    }
    return addresses[winner] as string;
  });
}
