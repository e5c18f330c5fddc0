// The public keys in the records of hosts: commits those that hosts publish, and marks keys for rotation.

import { tryOr } from '@skein/basics';
import {
  keys,
  SkeinError,
  type HostTunnel,
  type ParsedRequestOf,
  type publishKeysContract,
  type rotateHostKeysContract,
} from '@skein/contracts';
import { Deadline, type RequestContext } from '@skein/messaging';
import { canonicalJson, tunnelAddress } from '@skein/share';
import { outdated, withAttempts } from '../attempts';
import { putHost, recordOf, unchanged } from '../hosts/host-record';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';

export type HostKeysOptions = Needs<'store' | 'view' | 'time' | 'fence'>;

type Published = Omit<ParsedRequestOf<typeof publishKeysContract>, 'host' | 'replaces'>;
/** Returns the same record for no change. */
type Change = (host: HostEntry) => HostTunnel | undefined;

/** How many times a transaction is tried if a compared record is outdated. */
const maxAttempts = 4;
/** Fits into one transaction of an external etcd. */
const batchSize = 16;
const changeMs = 5_000;

export class HostKeys {
  /** The host and key of each tunnel address that this replica has seen. An address is taken before its commit, and never freed. */
  #addresses: Map<string, string> | undefined;

  constructor(private readonly options: HostKeysOptions) {}

  async publish(
    { host: id, replaces, ...published }: ParsedRequestOf<typeof publishKeysContract>,
    { deadline }: RequestContext,
  ): Promise<{ revision: number }> {
    await this.options.view.findHost(id, deadline);
    const revision = await this.change([id], (host) => {
      const committed = textOf(host.tunnel?.keys ?? []);
      if (committed === replaces.join() || committed === textOf(published.keys))
        return this.#withKeys(host, published);
      const message = `The keys of host ${host.name} have changed meanwhile`;
      throw new SkeinError('precondition_failed', message, { field: 'replaces' });
    });
    return { revision };
  }

  /** After a restore: the keys that the hosts have now. A host with a refused key makes a new one later. */
  async restore(reports: ReadonlyMap<string, Published>): Promise<void> {
    await this.change([...reports.keys()], (host) =>
      tryOr(() => this.#withKeys(host, reports.get(host.id) as Published), undefined),
    );
  }

  async rotate(request: ParsedRequestOf<typeof rotateHostKeysContract>, context: RequestContext) {
    const { view } = this.options;
    await view.refresh(keys.hosts, context.deadline);
    const named = request.hosts?.map((each) => view.findHost(each, context.deadline));
    const found = named === undefined ? view.state.hosts() : await Promise.all(named);
    const hosts = [...new Set(found.flatMap(({ id, tunnel }) => (tunnel ? id : [])))].sort();
    return { hosts, revision: await this.markDue(hosts) };
  }

  markDue(hostIds: readonly string[]): Promise<number> {
    return this.change(hostIds, ({ tunnel }) => tunnel && { ...tunnel, isRotationDue: true });
  }

  /** Returns a revision that the view has, and that has all the changes. Skips hosts that were removed. */
  async change(hostIds: readonly string[], change: Change): Promise<number> {
    for (let at = 0; at < hostIds.length; at += batchSize) {
      await this.#commit(hostIds.slice(at, at + batchSize), change);
    }
    return this.options.view.revision;
  }

  async #commit(hostIds: readonly string[], change: Change): Promise<void> {
    const { store, view, fence, time } = this.options;
    const deadline = Deadline.after(changeMs, () => time.monotonicMs());
    return withAttempts(maxAttempts, async () => {
      const hosts = hostIds.flatMap((id) => view.state.host(id) ?? []);
      const success = hosts.flatMap((host) => {
        const tunnel = change(host);
        const isSame = canonicalJson(tunnel) === canonicalJson(host.tunnel);
        return isSame ? [] : putHost({ ...recordOf(host), tunnel });
      });
      const compare = [fence(), ...hosts.map(unchanged)];
      const { succeeded, revision } = await store.txn({ compare, success });
      if (succeeded) return success.length > 0 ? view.demandReached(revision, deadline) : undefined;
      await view.refresh(keys.hosts, deadline);
      return outdated('Too many concurrent changes of hosts: try again');
    });
  }

  #withKeys({ id, tunnel }: HostEntry, published: Published): HostTunnel {
    for (const { publicKey } of published.keys) this.#takeAddress(id, publicKey);
    const known = new Map(tunnel?.keys.map(({ publicKey, since }) => [publicKey, since]));
    const now = this.options.time.wallMs();
    const isNew = published.keys.some(({ publicKey }) => !known.has(publicKey));
    return {
      port: published.port,
      keys: published.keys.map((key) => ({ ...key, since: known.get(key.publicKey) ?? now })),
      ...(!isNew && tunnel?.isRotationDue && { isRotationDue: true }),
    };
  }

  /** Otherwise a host could get the frames of another. */
  #takeAddress(hostId: string, publicKey: string): void {
    const { state } = this.options.view;
    const holdersOf = ({ id, tunnel }: HostEntry): [string, string][] =>
      (tunnel?.keys ?? []).map((key) => [tunnelAddress(key.publicKey), `${id} ${key.publicKey}`]);
    this.#addresses ??= new Map(state.hosts().flatMap(holdersOf));
    const [address, holder] = [tunnelAddress(publicKey), `${hostId} ${publicKey}`];
    if ((this.#addresses.get(address) ?? holder) !== holder) {
      const message = `Another key has the tunnel address ${address}: make a new key`;
      throw new SkeinError('host_conflict', message, { field: 'keys' });
    }
    this.#addresses.set(address, holder);
  }
}

function textOf(all: readonly { readonly publicKey: string }[]): string {
  return all.map(({ publicKey }) => publicKey).join();
}
