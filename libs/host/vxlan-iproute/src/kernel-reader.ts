// Reads the kernel's state of networks, sandboxes and the host's filter, with few processes. Changes nothing.

import {
  sandboxesToInspect,
  type Desired,
  type Member,
  type Observed,
  type ObservedNetwork,
  type ObservedSandbox,
  type ObservedUnderlay,
} from '@skein/vxlan';
import { inPlace } from './batches';
import { hasBridgeNetfilter, withoutBridgeNetfilterRun } from './bridge-netfilter';
import { isWholeGuard } from './guard';
import type { MemberFilter, Received } from './member-filter';
import type { ListedNamespace, Namespaces } from './namespaces';
import { parseArrays, parseNetwork, parseSandbox } from './parse';
import { forEachLimited, runCommand } from './run-command';
import { parseFilter } from './source-filter';

/** Networks read at the same time. More would only wait for the kernel's global lock. */
const concurrency = 4;
const listRules = ['nft', 'list', 'ruleset'];

export async function readSandbox(path: string): Promise<ObservedSandbox | 'missing'> {
  const read = await runCommand(
    inPlace({ at: 'existing', path }, ['ip', '-j', '-d', '-batch', '-']),
    'addr show\nroute show\n',
  );
  return read.exitCode === 0 ? parseSandbox(parseArrays(read.stdout)) : 'missing';
}

export class KernelReader {
  constructor(
    protected readonly namespaces: Namespaces,
    protected readonly members: MemberFilter,
  ) {}

  /** Path of a network's namespace, which need not exist. */
  pathOf(netns: string): string {
    return this.namespaces.pathOf(netns);
  }

  /**
   * Reads everything except `skipped` networks. Includes the sandboxes of endpoints without a veth, and those in
   * `alsoSandboxes`.
   */
  async observe(
    desired: Desired,
    alsoSandboxes: Iterable<string> = [],
    skipped: ReadonlySet<string> = new Set(),
  ): Promise<Observed> {
    const [underlay, networks] = await Promise.all([
      desired.underlay === undefined ? undefined : this.#underlay(),
      this.#networks(desired, (name) => !skipped.has(name)),
    ]);
    const partial = { networks, sandboxes: new Map() };
    const paths = new Set([...sandboxesToInspect(desired, partial), ...alsoSandboxes]);
    const sandboxes = await this.observeSandboxes(paths);
    return { networks, sandboxes, ...(underlay === undefined ? {} : { underlay }) };
  }

  /** Reads those of these namespaces that exist. */
  observeNetworks(
    desired: Desired,
    namespaces: ReadonlySet<string>,
  ): Promise<Map<string, ObservedNetwork>> {
    return this.#networks(desired, (name) => namespaces.has(name));
  }

  async observeSandboxes(
    paths: Iterable<string>,
  ): Promise<Map<string, ObservedSandbox | 'missing'>> {
    const sandboxes = new Map<string, ObservedSandbox | 'missing'>();
    await forEachLimited(paths, concurrency, async (path) => {
      sandboxes.set(path, await readSandbox(path));
    });
    return sandboxes;
  }

  /** Traffic from each member of the networks on this host, since it was allowed. */
  async received(): Promise<ReadonlyMap<Member, Received>> {
    const read = await runCommand(this.members.list, '');
    return read.exitCode === 0 ? this.members.received(read.stdout) : new Map();
  }

  async #underlay(): Promise<ObservedUnderlay | null> {
    const read = await runCommand(this.members.list, '');
    return read.exitCode === 0 ? this.members.parse(read.stdout) : null;
  }

  async #networks(
    desired: Desired,
    isRead: (name: string) => boolean,
  ): Promise<Map<string, ObservedNetwork>> {
    const networks = new Map<string, ObservedNetwork>();
    const listed = this.namespaces.list().filter(({ name }) => isRead(name));
    await forEachLimited(listed, concurrency, async (namespace) => {
      const found = await this.#network(namespace, desired);
      if (found !== null) networks.set(namespace.name, found);
    });
    return networks;
  }

  /**
   * Null if the network must be created. For a namespace that no network uses, never null, so that its remains are
   * removed.
   */
  async #network(
    { name, isMounted }: ListedNamespace,
    { networks }: Desired,
  ): Promise<ObservedNetwork | null> {
    const wanted = networks.get(name);
    const isSeen = wanted?.sources !== undefined && wanted.trustsFilter !== true;
    const hasRules = wanted?.isFenced === true || isSeen;
    const found = isMounted ? await this.#readNetwork(name, hasRules) : null;
    if (found !== null || wanted !== undefined) return found;
    return parseNetwork(name, [], []);
  }

  async #readNetwork(netns: string, hasRules: boolean): Promise<ObservedNetwork | null> {
    const inside = { at: 'existing', path: this.namespaces.pathOf(netns) } as const;
    const [links, rows, rules] = await Promise.all([
      runCommand(
        inPlace(inside, ['ip', '-j', '-d', '-batch', '-']),
        'addr show\nneigh show nud permanent\n',
      ),
      runCommand(inPlace(inside, ['bridge', '-j', 'fdb', 'show']), ''),
      hasRules ? runCommand(inPlace(inside, withoutBridgeNetfilterRun(listRules)), '') : null,
    ]);
    if (links.exitCode !== 0 || rows.exitCode !== 0) return null;
    const network = parseNetwork(netns, parseArrays(links.stdout), parseArrays(rows.stdout));
    if (rules === null) return network;
    const filter = parseFilter(rules.stdout);
    const hasGuard = isWholeGuard(rules.stdout);
    return {
      ...network,
      hasGuard,
      ...(filter === undefined ? {} : { filter }),
      ...(hasBridgeNetfilter(rules.stdout) ? { hasBridgeNetfilter: true } : {}),
    };
  }
}
