// The one diff: the changes that turn what a namespace has into what it should have, in an order that follows from the kinds of objects.

import { differenceOf } from './difference';
import type { Change } from './kernel';
import { keyOf, namespaceKey, needsOf } from './keys';
import type { KernelObject, Kind } from './objects';

export type ObjectsByKey = ReadonlyMap<string, KernelObject>;
/** Undefined: the kernel has no object with this key. */
export type FoundByKey = ReadonlyMap<string, KernelObject | undefined>;

type Step = `${Change['action'] | 'put early' | 'put late'} ${Kind}`;

/** An object is created after those that it needs. Kinds without a step for removal go with their link or namespace. */
const steps: readonly Step[] = [
  'put namespace',
  // First, because an endpoint's address or interface name may go to another one.
  'remove link',
  'remove fastPath',
  'put link',
  // Before the rules and the firewall change, which may then send packets along these.
  'put early neighbor',
  'put early fdb',
  'put early route',
  'put rule',
  'remove rule',
  'remove route',
  'remove address',
  'put address',
  'remove forwarding',
  'put portCheck',
  // The firewall, as one transaction before any port is up.
  'put table',
  'put counter',
  'put set',
  'put chain',
  'put element',
  'remove element',
  'remove chain',
  'remove set',
  'remove counter',
  'remove table',
  // After the firewall, since they may turn on forwarding.
  'put sysctl',
  'put late chain',
  'put forwarding',
  // Before a device is up, since it drops packets for a moment.
  'put fastPath',
  'put interface',
  'put route',
  // After the routes, since it starts a handshake at once.
  'put peer',
  'put port',
  'put neighbor',
  'put fdb',
  'put late route',
  'put flood',
  'remove flood',
  'remove fdb',
  'remove neighbor',
  'remove peer',
  'remove portCheck',
  // Last, so that the next packet of a deleted connection finds its new way.
  'put translation',
  'remove translation',
];

const positions = new Map(steps.map((step, at) => [step, at]));

/** Compares only the keys of `found`, so its cost depends on their number and not on the size of `wanted`. */
export function diff(wanted: ObjectsByKey, found: FoundByKey): Change[] {
  const namespace = found.get(namespaceKey);
  if (namespace !== undefined && !wanted.has(namespaceKey)) return [removal(namespace)];
  const changes = new Map<string, Change>();
  const reset = new Set<string>();
  const flushed = new Set<string>();
  for (const [key, known] of found) {
    const object = wanted.get(key);
    if (object === undefined) {
      if (known !== undefined && needsRemoval(known, wanted)) changes.set(key, removal(known));
    } else if (known === undefined) {
      changes.set(key, { action: 'put', object, reason: `${key} missing` });
    } else {
      const difference = differenceOf(object, known);
      if (difference === null) continue;
      const { resets, flushesNeighbors, ...why } = difference;
      changes.set(key, { action: 'put', object, found: known, ...why });
      if (resets === true) reset.add(key);
      if (flushesNeighbors === true) flushed.add(key);
    }
  }
  if (changes.size === 0) return [];
  if (reset.size > 0) putAgain(wanted, reset, changes);
  for (const [key, object] of flushed.size > 0 ? wanted : []) {
    if (object.kind === 'neighbor' && flushed.has(`link ${object.device}`))
      changes.set(key, putOfDeleted(key, object));
  }
  return withCauses(inOrder(changes));
}

function removal(object: KernelObject): Change {
  return { action: 'remove', object, reason: `${keyOf(object)} is not wanted` };
}

function needsRemoval(object: KernelObject, wanted: ObjectsByKey): boolean {
  if (!('table' in object) || object.kind === 'table') return true;
  if (!wanted.has(`table ${object.table}`)) return false;
  const set = object.kind === 'element' ? wanted.get(`set ${object.table} ${object.set}`) : null;
  return set?.kind !== 'set' || set.keepsElements !== true;
}

/** Adds a put for each object that the kernel deletes with one in `reset`, directly or through others. */
function putAgain(wanted: ObjectsByKey, reset: Set<string>, changes: Map<string, Change>): void {
  const all = new Map([...wanted].map(([key, object]) => [key, putOfDeleted(key, object)]));
  for (const [key, change] of inOrder(all)) {
    if (reset.has(key) || !needsOf(change.object).some((need) => reset.has(need))) continue;
    reset.add(key);
    if (changes.get(key)?.replaces !== true) changes.set(key, change);
  }
}

function putOfDeleted(key: string, object: KernelObject): Change {
  return { action: 'put', object, reason: `${key} is deleted by another change` };
}

function stepOf({ action, object, found }: Change, all: ReadonlyMap<string, Change>): Step {
  const usual = `${action} ${object.kind}` as const;
  if (action === 'remove') return usual;
  const isSteady = (port: string | null): boolean => !all.has(`port ${port}`);
  switch (object.kind) {
    case 'chain':
      return object.isLate ? 'put late chain' : usual;
    case 'neighbor':
      return object.isOnPort && isSteady(object.device) ? 'put early neighbor' : usual;
    case 'fdb':
      return object.isLocal && isSteady(object.port) ? 'put early fdb' : usual;
    case 'route':
      if (object.isOnPort !== true) return usual;
      // A route that moves to another device needs the rows there first.
      return found === undefined && isSteady(object.device) ? 'put early route' : 'put late route';
    default:
      return usual;
  }
}

function inOrder(changes: ReadonlyMap<string, Change>): [string, Change][] {
  // An array with holes, which `flat` skips.
  const byStep: [string, Change][][] = [];
  for (const entry of changes) {
    const position = positions.get(stepOf(entry[1], changes));
    if (position !== undefined) (byStep[position] ??= []).push(entry);
  }
  return byStep.flat();
}

/** Marks the changes that follow from others. Leaves out optional objects that are missing, with all that needs them. */
function withCauses(ordered: readonly [string, Change][]): Change[] {
  const actions = new Map(ordered.map(([key, { action }]) => [key, action]));
  const absent = new Set<string>();
  const changes: Change[] = [];
  for (const [key, change] of ordered) {
    const { action, object, found } = change;
    const needs = needsOf(object);
    const causes = needs.filter((need) => actions.get(need) === action);
    const isLeft =
      object.isOptional === true &&
      found === undefined &&
      causes.every((at) => at === namespaceKey);
    if (action === 'put' && (isLeft || needs.some((need) => absent.has(need)))) absent.add(key);
    else changes.push(causes.length === 0 ? change : { ...change, follows: true });
  }
  return changes;
}
