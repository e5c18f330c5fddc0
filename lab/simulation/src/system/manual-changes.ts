// Manual changes of a host's kernel: any object of a network deleted or altered, or a row added. The agent must repair them.

import { keyOf, type KernelObject } from '@skein/kernel';
import { bridgeName } from '@skein/dataplane';
import type { Random } from '../random';
import type { SimulatedKernel } from './kernel';

/** Returns what was done, or null if the host has no network. */
export function changeByHand(kernel: SimulatedKernel, random: Random): string | null {
  if (kernel.networks.length === 0) return null;
  const netns = random.pick(kernel.networks);
  // Whoever deletes a guard lets a silenced endpoint answer, which no agent could prevent (P1).
  const objects = kernel.objectsIn(netns).filter(({ purpose }) => purpose !== 'guard');
  const object = random.pick(objects);
  const altered = random.chance(0.5) ? alter(object, random) : null;
  if (altered === null) kernel.remove(object);
  else kernel.store(altered);
  return `${netns} ${keyOf(altered ?? object)} ${altered === null ? 'deleted' : 'changed'}`;
}

/** Null: the object can only be deleted. */
function alter(object: KernelObject, random: Random): KernelObject | null {
  const mac = '02:00:00:00:00:01';
  switch (object.kind) {
    case 'namespace':
      return {
        kind: 'neighbor',
        netns: object.netns,
        device: bridgeName,
        address: '10.99.99.99',
        mac,
      };
    case 'sysctl':
      return { ...object, value: '1' };
    case 'link':
      return object.type === 'bridge' ? { ...object, isUp: false } : { ...object, mtu: 600 };
    case 'port':
    case 'interface':
      return { ...object, isUp: false };
    case 'neighbor':
      return { ...object, mac };
    case 'fdb':
      if (object.tunnel === undefined) return null;
      return {
        ...object,
        tunnel: { ...object.tunnel, destination: random.pick(['192.0.2.250', 'nhid 7']) },
      };
    case 'chain':
      return { ...object, rules: [...object.rules.slice(0, -1), 'accept'] };
    default:
      return null;
  }
}
