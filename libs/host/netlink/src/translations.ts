// Deletes the tracked connections that translations no longer allow. The kernel has no such object, so this remembers the translations
// that it has applied. A new process finds none, and so checks all connections once.
//
// A caller waits only for the first connections of a namespace. The others are checked beside the
// next changes, since the traffic of one container must not delay those.

import { append } from '@skein/basics';
import { withoutPrefix } from '@skein/ip';
import { keyOf, type Change, type Translation } from '@skein/kernel';
import { getAddresses, parseAddress } from './address-messages';
import { AF, type Request } from './codec';
import {
  getConnections,
  getUdpFlows,
  parseConnection,
  removalOf,
  type Connection,
} from './connection-messages';
import type { Libc } from './libc';
import { NETLINK } from './netlink-socket';
import type { Open, OpenNamespace } from './open-namespace';
import { deafness, wakeClients } from './wake-clients';

interface Check {
  readonly translation: Translation;
  readonly isRemoved: boolean;
}

type Stale = Connection & { readonly key: string };

/** The translations of one namespace. Its collections have their keys. */
interface Place {
  readonly netns: string;
  readonly applied: Map<string, Translation>;
  /** Those that wait for a sweep. Some have been removed. */
  readonly due: Map<string, Translation>;
  /** Those that a connection may violate. They count as missing, so the agent puts them again. */
  readonly violated: Set<string>;
  isSweeping: boolean;
  /** When `read` may look at the flows again. */
  nextLookMs: number;
}

/** These take about 20 ms. */
const awaitedConnections = 4_096;
/** A look that nobody has waited for is followed by a rest of this many times its length. */
const restFactor = 20;

export class Translations {
  readonly #places = new Map<string, Place>();

  constructor(
    private readonly libc: Libc,
    private readonly open: Open,
    private readonly onDeleted: () => void,
  ) {}

  /** Leaves out those that a UDP flow violates, for example after drift of the firewall. Such a flow would never end by itself. */
  async read(netns: string): Promise<Translation[]> {
    const place = this.#places.get(netns);
    if (place === undefined || place.applied.size === 0) return [];
    if (!place.isSweeping && performance.now() >= place.nextLookMs)
      await untilLong((count) => this.#look(place, count));
    return [...place.applied].flatMap(([key, applied]) => (place.violated.has(key) ? [] : applied));
  }

  async write(netns: string, changes: readonly Change[]): Promise<void> {
    const place = this.#places.getOrInsertComputed(netns, emptyPlace);
    for (const change of changes) {
      const translation = change.object as Translation;
      const key = keyOf(translation);
      if (change.action === 'put') place.applied.set(key, translation);
      else place.applied.delete(key);
      if (place.violated.delete(key) || mayEndConnections(change)) place.due.set(key, translation);
    }
    if (!place.isSweeping) await untilLong((count) => this.#sweep(place, count));
  }

  /** Call before a namespace is removed. */
  forget(netns: string): void {
    this.#places.get(netns)?.due.clear();
    this.#places.delete(netns);
  }

  async #look(place: Place, count: () => boolean): Promise<void> {
    const startMs = performance.now();
    const checked = new Map(place.applied);
    const lists = [AF.INET, AF.INET6].map(getUdpFlows);
    let isLong = false;
    place.nextLookMs = Infinity;
    try {
      const counting = () => void (isLong = count());
      await this.#visitStale(place, { checked, lists, count: counting }, (stale) => {
        // A sweep is about to delete the flows of a translation that has changed meanwhile.
        for (const { key } of stale)
          if (place.applied.get(key) === checked.get(key)) place.violated.add(key);
      });
    } finally {
      const nowMs = performance.now();
      place.nextLookMs = isLong ? nowMs + restFactor * (nowMs - startMs) : 0;
    }
  }

  async #sweep(place: Place, count: () => void): Promise<void> {
    while (place.due.size > 0) {
      const checked = new Map(place.due);
      place.due.clear();
      place.isSweeping = true;
      try {
        const search = { checked, lists: [getConnections], count };
        await this.#visitStale(place, search, (stale, namespace) =>
          this.#end(place, namespace, stale),
        );
      } catch (thrown) {
        for (const key of [...checked.keys(), ...place.due.keys()]) place.violated.add(key);
        throw thrown;
      } finally {
        place.isSweeping = false;
      }
    }
  }

  async #end({ netns }: Place, namespace: OpenNamespace, stale: readonly Stale[]): Promise<void> {
    using socket = namespace.openSocket(NETLINK.NETFILTER);
    socket.run(...stale.map(removalOf));
    this.onDeleted();
    const waiting = stale.filter(({ isWaiting }) => isWaiting);
    const deaf = deafness(netns);
    if (deaf === undefined) return wakeClients(this.libc, namespace, waiting);
    // The next deletions must not wait. A client that is not woken gets its reset when it sends.
    deaf.then(() => this.#wakeLater(netns, waiting)).catch(() => undefined);
  }

  async #wakeLater(netns: string, waiting: readonly Stale[]): Promise<void> {
    using namespace = this.open(netns);
    if (namespace !== undefined) await wakeClients(this.libc, namespace, waiting);
  }

  /** Passes on a few connections at a time. It judges them by the latest translations. */
  async #visitStale(
    { netns, applied }: Place,
    { checked, lists, count }: Search,
    visit: (stale: readonly Stale[], namespace: OpenNamespace) => Promise<void> | void,
  ): Promise<void> {
    using namespace = this.open(netns);
    if (namespace === undefined) return;
    const candidates = await byDestination(namespace, checked);
    const parse = (body: Buffer): Stale | undefined => {
      count();
      const connection = parseConnection(body, (to) => candidates.has(to), 'halfClosed');
      if (connection === undefined) return undefined;
      const [key] =
        candidates.get(connection.destination.address)?.find(([own, earlier]) => {
          const latest = applied.get(own);
          return violates(connection, { translation: latest ?? earlier, isRemoved: !latest });
        }) ?? [];
      return key === undefined ? undefined : { ...connection, key };
    };
    using socket = namespace.openSocket(NETLINK.NETFILTER);
    for (const list of lists) {
      for await (const stale of socket.batches(list, parse))
        if (stale.length > 0) await visit(stale, namespace);
    }
  }
}

interface Search {
  /** By key. */
  readonly checked: ReadonlyMap<string, Translation>;
  readonly lists: readonly Request[];
  /** Called for each connection. */
  readonly count: () => void;
}

function emptyPlace(netns: string): Place {
  const collections = { applied: new Map(), due: new Map(), violated: new Set<string>() };
  return { netns, ...collections, isSweeping: false, nextLookMs: 0 };
}

/**
 * Resolves when the work is done, or goes on alone because it has counted many connections.
 * `count` returns whether that is so.
 */
function untilLong(work: (count: () => boolean) => Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    let counted = 0;
    const count = (): boolean => {
      counted += 1;
      if (counted === awaitedConnections) resolve();
      return counted >= awaitedConnections;
    };
    work(count).then(resolve, reject);
  });
}

/** False if targets were only added. */
function mayEndConnections({ object, found }: Change): boolean {
  if (found === undefined) return true;
  const [before, after] = [found as Translation, object as Translation];
  const serving = new Set(after.serving);
  const kept = new Set([...serving, ...after.draining]);
  return (
    before.ports?.target !== after.ports?.target ||
    before.serving.some((target) => !serving.has(target)) ||
    before.draining.some((target) => !kept.has(target))
  );
}

/** Returns the translations with their keys, by each address that they apply to. */
async function byDestination(
  namespace: OpenNamespace,
  translations: ReadonlyMap<string, Translation>,
): Promise<Map<string, [string, Translation][]>> {
  const found = new Map<string, [string, Translation][]>();
  let own: string[] | undefined;
  for (const keyed of translations) {
    const { address } = keyed[1];
    const isAny = address === '0.0.0.0' || address === '::';
    if (isAny) own ??= await ownAddresses(namespace);
    const ofFamily = (each: string): boolean => each.includes(':') === address.includes(':');
    for (const destination of (isAny && own?.filter(ofFamily)) || [address]) {
      append(found, destination, keyed);
    }
  }
  return found;
}

async function ownAddresses({ socket }: OpenNamespace): Promise<string[]> {
  const found = await socket.list(getAddresses, parseAddress);
  return found.map(({ address }) => withoutPrefix(address));
}

function violates(
  { protocol, destination, target }: Connection,
  { translation: { ports, serving, draining }, isRemoved }: Check,
): boolean {
  const offset = destination.port - (ports?.first ?? 0);
  if (ports && (ports.protocol !== protocol || offset < 0 || offset >= ports.count)) return false;
  // A flow that began before the translation would pass it for as long as it sends.
  if (target === undefined) return protocol === 'udp' && !isRemoved;
  const isServing = serving.includes(target.address);
  // Other programs may translate the same port of a host.
  if (ports) return isServing && (isRemoved || target.port !== ports.target + offset);
  return isRemoved || !(isServing || (protocol === 'tcp' && draining.includes(target.address)));
}
