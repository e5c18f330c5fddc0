// A step of a plan: one request, with the changes that it shows and its place in the order.

import {
  SkeinError,
  type AlertSpec,
  type DeviceSpec,
  type NetworkChange,
  type NetworkSpec,
} from '@skein/contracts';
import type { SubnetSpec } from '@skein/ipam';
import type { GivenRule, HostOptions, PublishedPort } from '@skein/share';
import { networkOptions } from '../network/network-options';
import type { ServiceFlags } from '../service/service';
import type { Subject } from './cluster-state';

/**
 * The order of steps. Invariant (P13): if something is forbidden before and after `apply`, it is
 * also forbidden between its steps. So everything closes first, then the policies change, and only
 * then anything opens.
 */
export const phases = [
  // New networks get the new defaults.
  'cluster',
  'close',
  // The pools must not give away a subnet that the file names, and a network that allows overlaps
  // would be in the way of one that does not.
  'subnets',
  'overlapping subnets',
  'subnets from pools',
  'policy',
  'trust hosts',
  'open',
  'decrypt',
] as const;
export type Phase = (typeof phases)[number];

export interface Change {
  readonly kind:
    | 'option'
    | 'label'
    | 'route'
    | 'rule'
    | 'subnet'
    | 'service'
    | 'port'
    | 'network'
    | 'device'
    | 'record'
    | 'problem'
    | 'alert';
  readonly name: string;
  /** Absent: it is new. */
  readonly from?: unknown;
  /** Absent: it is deleted. */
  readonly to?: unknown;
  /** It ends a protection. */
  readonly opens?: boolean;
}

type Patch = Record<string, string | null>;

export type Action =
  | {
      readonly kind: 'change defaults' | 'change schedule' | 'change mutes';
      readonly change: object;
    }
  | { readonly kind: 'set alert'; readonly alert: string; readonly spec: AlertSpec }
  | { readonly kind: 'remove alert'; readonly alert: string }
  | { readonly kind: 'change labels'; readonly labels: Patch }
  | { readonly kind: 'create'; readonly spec: Omit<NetworkSpec, 'attachable' | 'internal'> }
  | { readonly kind: 'change'; readonly change: NetworkChange }
  | { readonly kind: 'add subnet'; readonly subnet: SubnetSpec }
  | { readonly kind: 'set rules'; readonly rules: readonly GivenRule[] }
  | { readonly kind: 'delete' }
  | {
      readonly kind: 'declare service' | 'change service';
      readonly service: string;
      readonly flags: ServiceFlags;
      readonly labels: Patch;
    }
  | { readonly kind: 'add device'; readonly device: string; readonly spec: DeviceSpec }
  | { readonly kind: 'remove device'; readonly device: string }
  | { readonly kind: 'change records'; readonly records: Record<'add' | 'remove', unknown[]> }
  | { readonly kind: 'delete service'; readonly service: string }
  | {
      readonly kind: 'publish' | 'unpublish';
      readonly service: string;
      readonly port: PublishedPort;
    };

/** A step before it has its subject. */
export interface Draft {
  readonly phase: Phase;
  readonly action: Action;
  readonly changes: readonly Change[];
}
export type Step = Draft & Subject;

/** Returns no step if there are no changes. */
export function stepFor(phase: Phase, changes: readonly Change[], action: Action): Draft[] {
  return changes.length === 0 ? [] : [{ phase, changes, action }];
}

/** Whether the change needs a confirmation (P13). */
export const isMarked = ({ to, opens }: Change): boolean => to === undefined || opens === true;

/** Compares two flat objects. What `wanted` lacks is deleted. */
export function differences(kind: Change['kind'], has: object, wanted: object): Change[] {
  const before = new Map<string, unknown>(Object.entries(has));
  const after = new Map<string, unknown>(Object.entries(wanted));
  return [...new Set([...before.keys(), ...after.keys()])]
    .map((name) => ({ kind, name, from: before.get(name), to: after.get(name) }))
    .filter(({ from, to }) => from !== to);
}

/** Compares the options of networks. Those that `wanted` lacks stay as they are. */
export function optionChanges(has: object, wanted: object): Change[] {
  return differences('option', has, { ...has, ...wanted }).map((change) => {
    const { effect, values } = networkOptions[change.name as keyof HostOptions] ?? {};
    const { from, to } = change;
    const isLower = values ? values.indexOf(String(to)) < values.indexOf(String(from)) : !to;
    return { ...change, opens: effect === 'protects' ? isLower : effect === 'opens' && !isLower };
  });
}

/** Returns the changes of one kind as the fields of a PATCH, in which null deletes. */
export function patchOf(kind: Change['kind'], changes: readonly Change[]): Patch {
  const own = changes.filter((change) => change.kind === kind);
  return Object.fromEntries(own.map(({ name, to = null }) => [name, to])) as Patch;
}

/** Returns the error with a field that is a path in the file, such as `networks.shop.mtu`. */
export function errorIn({ section, name }: Subject, thrown: unknown): SkeinError {
  const { code, message, field, facts, cause } = SkeinError.from(thrown);
  const path = [section, name, field].filter(Boolean).join('.');
  return new SkeinError(code, message, { field: path, facts, cause });
}
