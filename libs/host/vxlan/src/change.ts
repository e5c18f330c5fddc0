// One step from the observed to the desired state, with its place and reason. All steps are idempotent. The order of a
// plan depends only on the kinds of its steps, and is defined here.

import type { Member } from './members';
import { type Source } from './sources';

export interface ChangeCause {
  /** Id of the network. Absent for steps that concern the whole host. */
  readonly networkId?: string;
  /** "vni 100 wanted, 200 found". */
  readonly reason: string;
  /**
   * True if the step is only needed because of another one in the same plan: a row on a device that is being created.
   */
  readonly follows?: boolean;
}

interface InNetwork {
  readonly netns: string;
}

export type ChangeStep =
  /** The filter of the VXLAN port, for all of the host's networks: replaced as a whole, or removed. */
  | {
      readonly kind: 'underlay';
      readonly action: 'put';
      readonly vxlanPort: number;
      readonly local: string;
      readonly vnis: ReadonlySet<number>;
      readonly members: ReadonlySet<Member>;
    }
  | { readonly kind: 'underlay'; readonly action: 'remove' }
  /** Accept frames of this VNI only from its members. `vnis`: all filtered VNIs after the change. */
  | {
      readonly kind: 'vni';
      readonly action: 'put' | 'remove';
      readonly vni: number;
      readonly vnis: ReadonlySet<number>;
    }
  | { readonly kind: 'member'; readonly action: 'put' | 'remove'; readonly member: Member }
  | (InNetwork & { readonly kind: 'namespace'; readonly action: 'put' | 'remove' })
  /** Bridged frames skip the kernel's IP firewall hooks, which must not affect them. */
  | (InNetwork & { readonly kind: 'detour'; readonly action: 'remove' })
  /** Creates the guard closed: it blocks all ports until it is renewed. */
  | (InNetwork & { readonly kind: 'guard'; readonly action: 'put' })
  /**
   * The rules for all ports of a network: the maximum segment size of TCP, and a counter of frames with a wrong
   * source.
   */
  | (InNetwork & { readonly kind: 'filter'; readonly action: 'put'; readonly mtu: number })
  /** The frames that one port may send: replaced as a whole. The port must exist. */
  | (InNetwork & { readonly kind: 'source'; readonly action: 'put'; readonly source: Source })
  | (InNetwork & { readonly kind: 'source'; readonly action: 'remove'; readonly port: string })
  | (InNetwork & {
      readonly kind: 'bridge';
      readonly action: 'put';
      /** Absent if it is correct. Setting it, even to the same value, deletes the neighbor entries. */
      readonly mac?: string;
      readonly mtu: number;
      readonly isMissing: boolean;
    })
  | (InNetwork & {
      readonly kind: 'vxlan';
      readonly action: 'put';
      readonly vni: number;
      readonly local: string;
      readonly vxlanPort: number;
      readonly mtu: number;
      readonly isMissing: boolean;
      /** The existing device can't be changed to the desired one: delete it first. */
      readonly replaces: boolean;
    })
  | (InNetwork & {
      readonly kind: 'gateway';
      readonly action: 'put' | 'remove';
      readonly address: string;
    })
  | (InNetwork & {
      readonly kind: 'veth';
      readonly action: 'put';
      readonly endpointId: string;
      readonly veth: string;
      /** Null: leave the other end in the host's namespace, for an engine that moves it and sets its addresses. */
      readonly sandbox: string | null;
      readonly interface: string;
      readonly mac: string;
      readonly mtu: number;
      readonly addresses: readonly string[];
      readonly routes: readonly string[];
      /** Delete an existing one whose other end is wrong first. */
      readonly replaces: boolean;
    })
  | (InNetwork & { readonly kind: 'veth'; readonly action: 'remove'; readonly veth: string })
  | (InNetwork & {
      readonly kind: 'port';
      readonly action: 'put';
      readonly veth: string;
      readonly mtu: number;
    })
  | (InNetwork & {
      readonly kind: 'probe';
      readonly action: 'put';
      readonly mac: string;
      readonly address: string;
      readonly mtu: number;
    })
  | (InNetwork & {
      readonly kind: 'interface';
      readonly action: 'put';
      readonly endpointId: string;
      readonly sandbox: string;
      readonly interface: string;
      /** Absent if it is correct. Setting it takes the interface down for a moment. */
      readonly mac?: string;
      readonly mtu: number;
      readonly addresses: readonly string[];
      readonly routes: readonly string[];
    })
  | (InNetwork & {
      readonly kind: 'neighbor';
      readonly action: 'put';
      readonly address: string;
      readonly mac: string;
    })
  | (InNetwork & {
      readonly kind: 'neighbor';
      readonly action: 'remove';
      readonly address: string;
    })
  /** Whether a VTEP gets a copy of each broadcast frame. */
  | (InNetwork & {
      readonly kind: 'flood';
      readonly action: 'put' | 'remove';
      readonly vtep: string;
    })
  | (InNetwork & {
      readonly kind: 'fdb';
      readonly action: 'put';
      readonly mac: string;
      readonly port: string;
      readonly vtep: string | null;
      /** The existing row of the VXLAN device can't be changed to the desired one: delete it first. */
      readonly replaces: boolean;
    })
  | (InNetwork & {
      readonly kind: 'fdb';
      readonly action: 'remove';
      readonly mac: string;
      readonly port: string | null;
      /** Whether the VXLAN device has a row too. */
      readonly onVxlan: boolean;
    });

export type Change = ChangeStep & ChangeCause;
export type ChangeKind = Change['kind'];

/** A change that the kernel refused. */
export interface KernelFault {
  readonly change: Change;
  readonly code: 'sandbox_not_found' | 'program_failed';
  readonly message: string;
}

/** Everything that a step needs is created before it, and removed after what uses it. */
const order: readonly string[] = [
  'underlay put',
  'vni put',
  'member put',
  'namespace put',
  'detour remove',
  'guard put',
  'filter put',
  'bridge put',
  'vxlan put',
  'gateway remove',
  'veth remove',
  'gateway put',
  'veth put',
  'probe put',
  'source put',
  'port put',
  'interface put',
  'neighbor put',
  'fdb put',
  'flood put',
  'flood remove',
  'fdb remove',
  'neighbor remove',
  'source remove',
  'namespace remove',
  'member remove',
  'vni remove',
  'underlay remove',
];
const rank = new Map(order.map((step, index) => [step, index]));

export function rankOf({ kind, action }: Pick<Change, 'kind' | 'action'>): number {
  const found = rank.get(`${kind} ${action}`);
  if (found === undefined) throw new Error(`change '${kind} ${action}' has no place in the order`);
  return found;
}

/** Sorts changes into the order in which they can be made. Those of the same rank keep their order. */
export function inOrder(changes: readonly Change[]): Change[] {
  const steps = new Map<number, Change[]>();
  for (const change of changes) {
    const step = rankOf(change);
    const known = steps.get(step);
    if (known === undefined) steps.set(step, [change]);
    else known.push(change);
  }
  return [...steps.entries()].sort(([a], [b]) => a - b).flatMap(([, step]) => step);
}

/** Identifies a change: two changes with the same key are attempts at the same one. */
export function keyOf(change: Change): string {
  const place = 'netns' in change ? change.netns : 'host';
  return `${place} ${change.kind} ${targetOf(change)}`;
}

/** Key of the change that connects an endpoint. */
export function plugKeyOf({
  netns,
  veth,
}: {
  readonly netns: string;
  readonly veth: string;
}): string {
  return `${netns} veth ${veth}`;
}

function targetOf(change: Change): string {
  switch (change.kind) {
    case 'underlay':
      return 'filter';
    case 'vni':
      return String(change.vni);
    case 'member':
      return change.member;
    case 'source':
      return change.action === 'put' ? change.source.port : change.port;
    case 'namespace':
    case 'detour':
    case 'guard':
    case 'filter':
    case 'bridge':
    case 'vxlan':
    case 'probe':
      return change.netns;
    case 'gateway':
      return change.address;
    case 'neighbor':
      return change.address;
    case 'veth':
    case 'port':
      return change.veth;
    case 'interface':
      return change.endpointId;
    case 'flood':
      return change.vtep;
    case 'fdb':
      return change.mac;
  }
}
