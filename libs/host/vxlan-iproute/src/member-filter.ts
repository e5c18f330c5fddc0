// The nftables rules for a host's VXLAN port: frames of networks on this host are accepted only from the VTEPs of
// their members. Frames of other VNIs on the same port pass. The rules that all networks share are in
// underlay-rules.ts. Only creates and parses text.

import { address, addressBytes, formatAddress } from '@skein/ip';
import {
  memberOf,
  memberParts,
  type Change,
  type Member,
  type ObservedUnderlay,
} from '@skein/vxlan';
import {
  chains,
  dropStranger,
  families,
  familyOf,
  hooks,
  tags,
  underlayRules,
} from './underlay-rules';

export interface Received {
  readonly frames: number;
  /** Size in the underlay, including the overlay's headers. */
  readonly bytes: number;
}

type UnderlayChange = Extract<Change, { kind: 'underlay' | 'vni' | 'member' }>;

export class MemberFilter {
  readonly #table: string;

  /** `prefix` of the cluster's namespaces. Agents of other clusters on this host have another one. */
  constructor(prefix: string) {
    this.#table = `inet ${prefix}members`;
  }

  /** One batch for all changes. A chain can only be deleted after the last rule that refers to it. */
  script(changes: readonly UnderlayChange[]): string {
    const isGone = (change: UnderlayChange) => change.kind === 'vni' && change.action === 'remove';
    const ofVni = changes.findLast((change) => change.kind === 'vni');
    return [
      ...changes.filter((change) => !isGone(change)).flatMap((change) => this.#lines(change)),
      ...(ofVni === undefined ? [] : this.#dispatch(ofVni.vnis)),
      ...changes.filter(isGone).flatMap((change) => this.#lines(change)),
      '',
    ].join('\n');
  }

  get list(): readonly string[] {
    return ['nft', 'list', 'table', ...this.#table.split(' ')];
  }

  /** Parses the output of `list`. Null if there is no such table. */
  parse(text: string): ObservedUnderlay | null {
    if (!text.includes(`table ${this.#table}`)) return null;
    const [, local = '', portText = '0'] = /comment "(\S+) (\d+) 0"/.exec(text) ?? [];
    const port = Number(portText);
    const comments = [...text.matchAll(/comment "([^"]*)"/g)].map(([, comment = '']) => comment);
    const ofNetworks = new Set(comments.filter((comment) => comment.startsWith('vni ')));
    const found = comments.filter((comment) => !ofNetworks.has(comment));
    const wanted = [
      ...underlayRules(local, port).map((_, at) => commentOf(local, port, at)),
      ...Object.values(dispatch),
    ];
    const peers = peersIn(text);
    const members = membersIn(text);
    const isWhole =
      port > 0 &&
      peers.has(local) &&
      found.join() === wanted.join() &&
      Object.keys(hooks).every((hook) => text.includes(`hook ${hook} priority`)) &&
      members.every(({ member, counter }) => counter === counterOf(member));
    const dispatched = [...text.matchAll(/goto vni(\d+)/g)].map(([, vni]) => Number(vni));
    const hasRules = (vni: number) =>
      networkRules(vni).every((_, at) => ofNetworks.has(commentOfNetwork(vni, at)));
    return {
      vxlanPort: isWhole ? port : null,
      local: isWhole ? local : null,
      vnis: new Set(dispatched.filter(hasRules)),
      members: new Set(members.map(({ member }) => member)),
      peers,
      dropped: Number(/counter strangers \{\s*packets (\d+)/.exec(text)?.[1] ?? 0),
    };
  }

  /** Traffic from each member since it was allowed. */
  received(text: string): ReadonlyMap<Member, Received> {
    const counters = new Map(
      [...text.matchAll(/counter (\S+) \{\s*packets (\d+) bytes (\d+)/g)].map(
        ([, name = '', frames, bytes]) => [name, { frames: Number(frames), bytes: Number(bytes) }],
      ),
    );
    return new Map(
      membersIn(text).flatMap(({ member, counter }): [Member, Received][] => {
        const received = counters.get(counter);
        return received === undefined ? [] : [[member, received]];
      }),
    );
  }

  #lines(change: UnderlayChange): string[] {
    switch (change.kind) {
      case 'underlay': {
        const gone = [`table ${this.#table}`, `delete table ${this.#table}`];
        return change.action === 'remove' ? gone : [...gone, ...this.#whole(change)];
      }
      case 'vni':
        return change.action === 'put'
          ? this.#network(change.vni)
          : this.#withoutNetwork(change.vni);
      case 'member':
        return this.#member(change.action, change.member);
    }
  }

  #whole(change: Extract<UnderlayChange, { members: unknown }>): string[] {
    const { vxlanPort, vnis, members } = change;
    const local = formatAddress(address(change.local));
    const table = this.#table;
    return [
      `add table ${table}`,
      `add counter ${table} strangers`,
      ...Object.entries(hooks).map(
        ([hook, priority]) =>
          `add chain ${table} ${hook} { type filter hook ${hook} priority ${priority}; policy accept; }`,
      ),
      ...chains.map((chain) => `add chain ${table} ${chain}`),
      ...families.map(({ peers, type }) => `add set ${table} ${peers} { type ${type}; }`),
      this.#peer(local),
      ...underlayRules(local, vxlanPort).map(
        (rule, index) =>
          `add rule ${table} ${rule} comment "${commentOf(local, vxlanPort, index)}"`,
      ),
      ...[...vnis].flatMap((each) => this.#network(each)),
      ...this.#dispatch(vnis),
      ...[...members].flatMap((member) => this.#member('put', member)),
    ];
  }

  /** Sends frames of these VNIs to the rules of their networks. Other VNIs do not belong to Skein. */
  #dispatch(vnis: ReadonlySet<number>): string[] {
    const table = this.#table;
    const targets = [...vnis].map((each) => `${each} : goto vni${each}`).join(', ');
    const isOwn = `${vniBits} { ${[...vnis].join(', ')} }`;
    return [
      `flush chain ${table} vxlan`,
      `add rule ${table} vxlan ${vniBits} vmap { ${targets} } comment "${dispatch.received}"`,
      `flush chain ${table} vnis`,
      `add rule ${table} vnis ${isOwn} ${dropStranger} comment "${dispatch.sent}"`,
    ];
  }

  /** A peer stays when it leaves the host's networks: its agent may be away, so that it still accepts this host. */
  #peer(vtep: string): string {
    return `add element ${this.#table} ${familyOf(vtep).peers} { ${vtep} }`;
  }

  #network(vni: number): string[] {
    const chain = `${this.#table} vni${vni}`;
    return [
      ...families.map(
        ({ name, type }) => `add map ${this.#table} ${name}-${vni} { type ${type} : counter; }`,
      ),
      `add chain ${chain}`,
      `flush chain ${chain}`,
      ...networkRules(vni).map(
        (rule, at) => `add rule ${chain} ${rule} comment "${commentOfNetwork(vni, at)}"`,
      ),
    ];
  }

  #withoutNetwork(vni: number): string[] {
    return [
      ...this.#network(vni),
      `flush chain ${this.#table} vni${vni}`,
      `delete chain ${this.#table} vni${vni}`,
      ...families.map(({ name }) => `delete map ${this.#table} ${name}-${vni}`),
    ];
  }

  #member(action: 'put' | 'remove', member: Member): string[] {
    const { vni, vtep } = memberParts(member);
    const map = `${familyOf(vtep).name}-${vni}`;
    const counter = `counter ${this.#table} ${counterOf(member)}`;
    const source = formatAddress(address(vtep));
    const element = `element ${this.#table} ${map} { ${source} : "${counterOf(member)}" }`;
    const put = [`add ${counter}`, `add ${element}`];
    if (action === 'put') return [...put, this.#peer(source)];
    // Deleting something that does not exist would fail, so add it first.
    return [...put, `delete ${element}`, `delete ${counter}`];
  }
}

/** Position of the VNI: after eight bytes of UDP header and VXLAN's flags and reserved bits (RFC 7348 §5). */
const vniBits = '@th,96,24';

/** Comments of the rules that list the host's VNIs. */
const dispatch = { received: 'networks', sent: 'own networks' };

/**
 * One map for each network and address family, from a member's address to its counter. A single set of addresses and
 * VNIs would need nftables 1.0.3, and Linux 5.7 for counting its elements.
 */
function networkRules(vni: number): string[] {
  const accept = `meta priority set ${tags.accepted} accept`;
  return [
    ...families.map(
      ({ name, header }) => `counter name ${header} saddr map @${name}-${vni} ${accept}`,
    ),
    dropStranger,
  ];
}

/** Identifies a rule, because versions of nftables print rules differently. */
function commentOf(local: string, vxlanPort: number, index: number): string {
  return `${local} ${vxlanPort} ${index}`;
}

function commentOfNetwork(vni: number, index: number): string {
  return `vni ${vni} ${index}`;
}

function counterOf(member: Member): string {
  const { vni, vtep } = memberParts(member);
  return `from-${vni}-${Buffer.from(addressBytes(address(vtep))).toString('hex')}`;
}

function peersIn(text: string): Set<string> {
  const sets = [...text.matchAll(/set peers[46] \{[^}]*elements = \{([^}]*)\}/g)];
  const elements = sets.flatMap(([, listed = '']) => listed.split(','));
  return new Set(elements.map((each) => formatAddress(address(each.trim()))));
}

function membersIn(text: string): { member: Member; counter: string }[] {
  const maps = text.matchAll(/map version[46]-(\d+) \{[^}]*elements = \{([^}]*)\}/g);
  return [...maps].flatMap(([, vni, elements = '']) =>
    elements.split(',').map((element) => {
      const [vtep = '', counter = ''] = element.trim().split(' : ');
      const member = memberOf(Number(vni), formatAddress(address(vtep)));
      return { member, counter: counter.replaceAll('"', '') };
    }),
  );
}
