// Decides which rule allows a connection. `explain`, dry runs, suggestions and the agents that end connections all ask here.

import { append } from '@skein/basics';
import { cidr, containsCidr, parseCidr } from '@skein/ip';
import { prefixOfPeer } from './flows';
import {
  domainSelector,
  forwardKey,
  isDeviceKey,
  isForward,
  prefixesOf,
  selectorKey,
  type PolicyRule,
  type RulePort,
  type Selector,
} from './policy';
import { groupsOf, SelectorIndex, type SelectedFacts } from './policy-match';

/** One end of a connection. An endpoint or a backend of a share is one as it is. */
export type Peer =
  | { readonly selectors?: readonly string[] | undefined; readonly device?: object | undefined }
  /** An address, or a prefix, which one rule must allow as a whole. */
  | {
      readonly outside: string;
      /** The patterns under which the client's host has opened the address. */
      readonly domains?: readonly string[] | undefined;
    }
  | { readonly host: true }
  | { readonly forward: true };

/** In the direction of its first packet, after the translation of service addresses and published ports. */
export interface Connection {
  readonly from: Peer;
  readonly to: Peer;
  /** Only a rule without ports allows others than `tcp`, `udp` and `icmp`. */
  readonly protocol: string;
  readonly port?: number | undefined;
}

/** For many questions about the same rules. */
export class RuleIndex<Rule extends PolicyRule = PolicyRule> {
  /** By the keys of both sides, in which every prefix is `outside`. */
  readonly #bySides = new Map<string, Rule[]>();
  readonly #rules: readonly Rule[];
  #selectors: SelectorIndex | undefined;

  constructor(rules: Iterable<Rule>) {
    this.#rules = [...rules];
    for (const rule of this.#rules) {
      append(this.#bySides, `${sideKey(rule.from)}\n${sideKey(rule.to)}`, rule);
    }
  }

  /** A committed endpoint as these rules see it. */
  peerOf(endpoint: SelectedFacts): { readonly selectors: readonly string[]; device?: object } {
    this.#selectors ??= new SelectorIndex(groupsOf(this.#rules));
    return { selectors: this.#selectors.keysOf(endpoint), ...(endpoint.device && { device: {} }) };
  }

  /** The first by name, if several allow it. */
  allowing(connection: Connection): Rule | undefined {
    let first: Rule | undefined;
    for (const rule of this.allAllowing(connection)) {
      if (first === undefined || rule.name < first.name) first = rule;
    }
    return first;
  }

  allAllowing(connection: Connection): Rule[] {
    const all: Rule[] = [];
    for (const from of keysOf(connection.from)) {
      for (const to of serverKeysOf(connection.to)) {
        for (const rule of this.#bySides.get(`${from}\n${to}`) ?? []) {
          if (fits(rule, connection)) all.push(rule);
        }
      }
    }
    return all;
  }
}

/** Whether `skein forward` may connect to the port of an endpoint with these selectors. */
export function allowsForward(
  { policy }: { readonly policy?: string | undefined },
  rules: readonly PolicyRule[],
  { selectors, port }: { readonly selectors: readonly string[] | undefined; readonly port: number },
): boolean {
  if (policy !== 'deny') return true;
  const connection = { from: { forward: true }, to: { selectors }, protocol: 'tcp', port } as const;
  return (
    new RuleIndex(rules.filter(({ from }) => isForward(from))).allowing(connection) !== undefined
  );
}

function sideKey(selector: Selector): string {
  return 'outside' in selector ? 'outside' : selectorKey(selector);
}

function keysOf(peer: Peer): readonly string[] {
  if ('outside' in peer)
    return ['outside', ...(peer.domains ?? []).map(domainSelector).map(selectorKey)];
  if ('forward' in peer) return [forwardKey];
  // An endpoint of a share has the id of its host in this field.
  if ('host' in peer && peer.host === true) return ['host'];
  return ['any', ...(('selectors' in peer && peer.selectors) || [])];
}

function serverKeysOf(peer: Peer): readonly string[] {
  return 'device' in peer && peer.device ? keysOf(peer).filter(isDeviceKey) : keysOf(peer);
}

function fits({ from, to, ports }: PolicyRule, connection: Connection): boolean {
  const hasPort = ports?.some((each) => covers(each, connection)) ?? true;
  return hasPort && isInPrefix(from, connection.from) && isInPrefix(to, connection.to);
}

function covers({ protocol, from, to = from }: RulePort, { port = 0, ...asked }: Connection) {
  return protocol === asked.protocol && (from ?? 0) <= port && port <= (to ?? Infinity);
}

function isInPrefix(selector: Selector, peer: Peer): boolean {
  if (!('outside' in selector && 'outside' in peer)) return true;
  const parsed = parseCidr(prefixOfPeer({ name: peer.outside }));
  return parsed.ok && prefixesOf(selector).some((each) => containsCidr(cidr(each), parsed.value));
}
