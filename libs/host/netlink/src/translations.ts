// Deletes the tracked connections that translations no longer allow. The kernel has no such object, so this remembers the translations
// that it has applied. A new process finds none, and so checks all connections once.

import { keyOf, type Change, type Translation } from '@skein/kernel';
import { getAddresses, parseAddress } from './address-messages';
import { AF, type Request } from './codec';
import {
  getConnections,
  getUdpFlows,
  parseConnection,
  type Connection,
} from './connection-messages';
import type { Libc } from './libc';
import { maxRequestsPerSend, NETLINK, type NetlinkSocket } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';
import { pause } from './pause';
import { wakeClients } from './wake-clients';

interface Check {
  readonly translation: Translation;
  readonly isRemoved: boolean;
}

type Stale = Connection & { readonly translation: Translation };

export class Translations {
  readonly #libc: Libc;
  /** By namespace, then by key. */
  readonly #applied = new Map<string, Map<string, Translation>>();

  constructor(libc: Libc) {
    this.#libc = libc;
  }

  /** Leaves out those that a UDP flow violates, for example after drift of the firewall. Such a flow would never end by itself. */
  async read(netns: string, namespace: OpenNamespace): Promise<Translation[]> {
    const applied = [...(this.#applied.get(netns)?.values() ?? [])];
    if (applied.length === 0) return [];
    const checks = applied.map((translation) => ({ translation, isRemoved: false }));
    const stale = await namespace.withSocket(NETLINK.NETFILTER, (socket) =>
      staleIn(namespace, socket, [AF.INET, AF.INET6].map(getUdpFlows), checks),
    );
    const violated = new Set(stale.map(({ translation }) => translation));
    return applied.filter((translation) => !violated.has(translation));
  }

  async write(netns: string, namespace: OpenNamespace, changes: readonly Change[]): Promise<void> {
    const checks = changes.filter(mayEndConnections).map(({ action, object }) => ({
      translation: object as Translation,
      isRemoved: action === 'remove',
    }));
    if (checks.length > 0) await this.#sweep(namespace, checks);
    const applied = this.#applied.get(netns) ?? new Map<string, Translation>();
    this.#applied.set(netns, applied);
    for (const { action, object } of changes) {
      if (action === 'put') applied.set(keyOf(object), object as Translation);
      else applied.delete(keyOf(object));
    }
  }

  /** Call before a namespace is removed. */
  forget(netns: string): void {
    this.#applied.delete(netns);
  }

  async #sweep(namespace: OpenNamespace, checks: readonly Check[]): Promise<void> {
    await namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      const stale = await staleIn(namespace, socket, [getConnections], checks);
      for (let at = 0; at < stale.length; at += maxRequestsPerSend) {
        socket.run(...stale.slice(at, at + maxRequestsPerSend).map(({ removal }) => removal));
        await pause();
      }
      const waiting = stale.filter(({ isWaiting }) => isWaiting);
      await wakeClients(this.#libc, namespace, waiting);
    });
  }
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

async function staleIn(
  namespace: OpenNamespace,
  socket: NetlinkSocket,
  lists: readonly Request[],
  checks: readonly Check[],
): Promise<Stale[]> {
  const byDestination = new Map<string, Check[]>();
  let own: string[] | undefined;
  for (const check of checks) {
    const { address } = check.translation;
    const isAny = address === '0.0.0.0' || address === '::';
    if (isAny) own ??= await ownAddresses(namespace);
    const ofFamily = (each: string): boolean => each.includes(':') === address.includes(':');
    for (const destination of (isAny && own?.filter(ofFamily)) || [address]) {
      const others = byDestination.get(destination);
      if (others === undefined) byDestination.set(destination, [check]);
      else others.push(check);
    }
  }
  const parse = (body: Buffer): Stale | undefined => {
    const connection = parseConnection(body, (destination) => byDestination.has(destination));
    if (connection === undefined) return undefined;
    const some = byDestination.get(connection.destination.address);
    const violated = some?.find((check) => violates(connection, check));
    return violated && { ...connection, translation: violated.translation };
  };
  const stale: Stale[][] = [];
  for (const list of lists) stale.push(await socket.list(list, parse));
  return stale.flat();
}

async function ownAddresses({ socket }: OpenNamespace): Promise<string[]> {
  const found = await socket.list(getAddresses, parseAddress);
  return found.map(({ address }) => address.replace(/\/.*/, ''));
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
