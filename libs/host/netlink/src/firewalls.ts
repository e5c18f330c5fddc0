// Reads and writes the nftables objects of namespaces, and remembers the rules of each chain, to tell later whether it has changed.

import { append } from '@skein/basics';
import {
  keyOf,
  nftTransactions,
  type Chain,
  type Change,
  type FirewallObject,
} from '@skein/kernel';
import type { Libc } from './libc';
import { loadLibnftables, NftContext, type Libnftables } from './libnftables';
import { NETLINK, NetlinkSocket } from './netlink-socket';
import { rulesIn } from './nft-listing';
import { readChains, readCounters, readSets } from './nft-objects';
import { fingerprintOf, tablesOf } from './nftables-messages';
import type { OpenNamespace } from './open-namespace';
import { pause } from './pause';

/**
 * Closing a netfilter socket right after a transaction blocks for 10 ms, and an open one keeps its namespace alive. So the sockets of the
 * last few namespaces stay open for a moment.
 */
const maxConnections = 8;
const idleMs = 200;

interface Connection {
  readonly inode: number;
  readonly socket: NetlinkSocket;
  readonly idle: NodeJS.Timeout;
  context?: NftContext;
}

interface Known {
  readonly rules: readonly string[];
  readonly fingerprint: string;
}

export class Firewalls {
  /** By namespace, the most recently used one last. */
  readonly #connections = new Map<string, Connection>();
  /** By namespace, then by key of the chain. */
  readonly #known = new Map<string, Map<string, Known>>();

  constructor(private readonly libc: Libc) {}

  async read(netns: string, namespace: OpenNamespace, prefix: string): Promise<FirewallObject[]> {
    const groups: FirewallObject[][] = [];
    for (const { table, isDormant } of this.#tables(netns, namespace, prefix)) {
      groups.push([{ kind: 'table', netns, table, ...(isDormant ? { isDormant } : {}) }]);
      using socket = namespace.openSocket(NETLINK.NETFILTER);
      const place = { netns, table };
      groups.push(await readCounters(socket, place), await readSets(socket, place));
      groups.push(await this.#withRules(namespace, place, await readChains(socket, place)));
    }
    return groups.flat();
  }

  /** One transaction. If it fails, smaller ones, so that one missing port does not fail the others. Returns the errors. */
  async write(
    netns: string,
    namespace: OpenNamespace,
    changes: readonly Change[],
  ): Promise<Map<Change, Error>> {
    const library = await loadLibnftables();
    const errors = new Map<Change, Error>();
    const attempt = async (some: readonly Change[], split: Split): Promise<void> => {
      if (some.length === 0) return;
      try {
        for (const script of nftTransactions(some)) this.#run(library, netns, namespace, script);
        for (const change of some) this.#remember(namespace, change);
      } catch (thrown) {
        const groups = split(some);
        if (groups.length === 0 && !isGone(some, thrown as Error)) {
          for (const change of some) errors.set(change, thrown as Error);
        }
        await pause();
        for (const [group, further] of groups) await attempt(group, further);
      }
    };
    await attempt(changes, byIndependence);
    return errors;
  }

  /** Call before a namespace is removed. */
  forget(netns: string): void {
    this.#disconnect(netns);
    this.#known.delete(netns);
  }

  close(): void {
    for (const netns of this.#connections.keys()) this.#disconnect(netns);
  }

  #tables(netns: string, namespace: OpenNamespace, prefix: string): ReturnType<typeof tablesOf> {
    try {
      return tablesOf(this.#connect(netns, namespace).socket, prefix);
    } catch (thrown) {
      // The kernel has no netfilter at all.
      if ((thrown as Error).message === 'socket: EPROTONOSUPPORT') return [];
      throw thrown;
    }
  }

  #knownIn(netns: string): Map<string, Known> {
    return this.#known.getOrInsertComputed(netns, () => new Map());
  }

  #remember(namespace: OpenNamespace, { action, object }: Change): void {
    if (object.kind !== 'chain') return;
    const known = this.#knownIn(object.netns);
    if (action === 'remove') return void known.delete(keyOf(object));
    const fingerprint = this.#fingerprint(namespace, object);
    known.set(keyOf(object), { rules: object.rules, fingerprint });
  }

  /** The library prints the whole table, so it is asked only if a chain has changed since it was written or printed. */
  async #withRules(
    namespace: OpenNamespace,
    { netns, table }: { netns: string; table: string },
    chains: readonly Chain[],
  ): Promise<Chain[]> {
    const known = this.#knownIn(netns);
    const changed = new Map<Chain, string>();
    for (const chain of chains) {
      const fingerprint = this.#fingerprint(namespace, chain);
      if (fingerprint !== known.get(keyOf(chain))?.fingerprint) changed.set(chain, fingerprint);
      await pause();
    }
    if (changed.size > 0) {
      const library = await loadLibnftables();
      const printed = rulesIn(this.#run(library, netns, namespace, `list table ${table}`));
      for (const [chain, fingerprint] of changed) {
        // Not if it was written during a pause.
        if (this.#fingerprint(namespace, chain) !== fingerprint) continue;
        known.set(keyOf(chain), { rules: printed.get(chain.name) ?? [], fingerprint });
      }
    }
    return chains.map((chain) => ({ ...chain, rules: known.get(keyOf(chain))?.rules ?? [] }));
  }

  #fingerprint(namespace: OpenNamespace, { netns, table, name }: Chain): string {
    return fingerprintOf(this.#connect(netns, namespace).socket, table, name);
  }

  #run(library: Libnftables, netns: string, namespace: OpenNamespace, commands: string): string {
    const connection = this.#connect(netns, namespace);
    for (const [other, { context }] of library.allowsSeveralContexts ? [] : this.#connections) {
      if (other !== netns && context !== undefined) this.#disconnect(other);
    }
    // Also for running, since the library opens further sockets to look up interfaces.
    return namespace.inside(() => (connection.context ??= new NftContext(library)).run(commands));
  }

  /** The result is valid until the next `await`. */
  #connect(netns: string, namespace: OpenNamespace): Connection {
    const { inode } = namespace;
    if (this.#connections.get(netns)?.inode !== inode) this.#disconnect(netns);
    const connection = this.#connections.get(netns) ?? {
      inode,
      socket: namespace.inside(() => new NetlinkSocket(this.libc, NETLINK.NETFILTER)),
      idle: setTimeout(() => this.#disconnect(netns), idleMs),
    };
    connection.idle.refresh();
    this.#connections.delete(netns);
    this.#connections.set(netns, connection);
    const [oldest = netns] = this.#connections.keys();
    if (this.#connections.size > maxConnections) this.#disconnect(oldest);
    return connection;
  }

  #disconnect(netns: string): void {
    const connection = this.#connections.get(netns);
    if (connection === undefined) return;
    this.#connections.delete(netns);
    clearTimeout(connection.idle);
    connection.socket.close();
    connection.context?.free();
  }
}

/** Smaller transactions for one that has failed, each with the way to split it further. None: it can't be split. */
type Split = (changes: readonly Change[]) => (readonly [readonly Change[], Split])[];

const never: Split = () => [];

const inHalves: Split = (changes) => {
  if (changes.length === 1) return [];
  const half = changes.length >> 1;
  return [changes.slice(0, half), changes.slice(half)].map((group) => [group, inHalves]);
};

/**
 * Tables come alone, because the kernel does not wake a dormant one in a transaction that changes its hooks. So do replaced sets, whose
 * old type the library may remember until the transaction ends. What a table's rules share stays together. Nothing needs a port's chain or an element.
 */
const byIndependence: Split = (changes) => {
  const [first, leaves, removals]: [Change[], Change[], Change[]] = [[], [], []];
  const shared = new Map<string, Change[]>();
  for (const change of changes) {
    const object = change.object as FirewallObject;
    const isLeaf =
      object.kind === 'element' || (object.kind === 'chain' && object.hook?.device !== undefined);
    if (change.action === 'remove') removals.push(change);
    else if (object.kind === 'table' || (object.kind === 'set' && change.replaces))
      first.push(change);
    else if (isLeaf) leaves.push(change);
    else append(shared, object.table, change);
  }
  const ofTables = [...shared.values()].map((group) => [group, never] as const);
  return [[first, inHalves], ...ofTables, [leaves, inHalves], [removals, inHalves]];
};

/** Whether a single removal has failed because its object, or the table around it, does not exist. */
function isGone([change]: readonly Change[], { message }: Error): boolean {
  return change?.action === 'remove' && /No such file or directory|does not exist/.test(message);
}
