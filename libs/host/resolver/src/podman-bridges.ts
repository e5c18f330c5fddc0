// A Podman container that is also on a bridge has two name servers, in an order that chance picks
// at each start. So rules in its namespace send all queries to Skein, which asks the bridge's
// server for its names. As the nearer network, the bridge wins, except over the client's own
// project (P16).

import { existsSync } from 'node:fs';
import { isIPv4, isIPv6 } from 'node:net';
import { address, cidr, contains } from '@skein/ip';
import { addressesIn, isOwnName, queryFor, readMessage, replyTo } from '@skein/names';
import { searchDomain, type Question, type View } from '@skein/names';
import { isOnLink, OpenNamespace } from '@skein/netlink';
import { Forwarder, isSuccess, type Via } from './forwarder';
import { redirectToSkein } from './query-redirect';
import type { ResolverOptions } from './resolver';
import type { PodmanBridge } from './resolver-protocol';

export interface BridgedQuery {
  readonly message: Buffer;
  readonly via: Via;
  readonly view: View;
  /** Resolves with the names that the client's project has on its bridges, running or not. */
  readonly projectNames: () => Promise<readonly string[]>;
  readonly askSkein: (view: View) => Promise<Buffer | null>;
}

/** Podman's server answers for this domain itself, and forwards none of its names. */
const podmanDomain = 'dns.podman';
/** The server runs on this host. Clients repeat a query after 2.5 s or more. */
const timeoutMs = 1_000;

export class PodmanBridges {
  /** All bridges of the host that have a name server. */
  all: readonly PodmanBridge[] = [];
  /** By a container's namespace: the servers that its rules have, as one text. */
  readonly #redirected = new Map<string, string>();
  readonly #forwarders = new Map<string, Forwarder>();

  constructor(private readonly options: Pick<ResolverOptions, 'libc' | 'failed'>) {}

  /**
   * Podman does not tell the other networks of a container that starts, so each container gets
   * the rules for all bridges. `canAskSkein` is false once it has left Skein's networks.
   */
  redirect(netns: string, canAskSkein: boolean): void {
    const servers = canAskSkein ? this.all.flatMap((bridge) => bridge.servers) : [];
    if ((this.#redirected.get(netns) ?? '') === servers.join()) return;
    for (const known of this.#redirected.keys())
      if (!existsSync(known)) this.#redirected.delete(known);
    if (!existsSync(netns)) return;
    try {
      redirectToSkein(this.options.libc, netns, servers.filter(isIPv4), servers.filter(isIPv6));
      this.#redirected.set(netns, servers.join());
    } catch (thrown) {
      this.options.failed('redirect the queries of a container', { netns, fault: String(thrown) });
    }
  }

  async respond(query: BridgedQuery): Promise<Buffer | null> {
    const { message, via, view, askSkein } = query;
    const bridges = this.#redirected.get(view.asker ?? '') ? this.#bridgesOf(view) : [];
    const read = bridges.length > 0 ? readMessage(message, via) : undefined;
    if (read?.kind !== 'question') return askSkein(view);
    const forwards = view.forwards || bridges.some(({ isInternal }) => !isInternal);
    const servers = bridges.flatMap((bridge) => bridge.servers.find(isIPv4) ?? []);
    const reply = await this.#replyOfBridges(read.question, servers, query, forwards);
    return reply ?? askSkein({ ...view, forwards });
  }

  /** Undefined if the name is not theirs. */
  async #replyOfBridges(
    question: Question,
    servers: readonly string[],
    { message, via, view, projectNames }: BridgedQuery,
    forwards: boolean,
  ): Promise<Buffer | undefined> {
    const { type, id } = question;
    const asked = question.name.toLowerCase().replace(/\.$/, '');
    if (type === 'PTR')
      return this.#isOfBridge(asked) ? this.#ask(servers, message, via) : undefined;
    const domain = [podmanDomain, searchDomain].find((own) => asked.endsWith(`.${own}`));
    const name = domain === undefined ? asked : asked.slice(0, -domain.length - 1);
    const unknown = (): Buffer => replyTo(question, { code: 'nameUnknown', forwards });
    if (!isOwnName(name, view)) {
      const answer = await this.#ask(servers, queryFor(`${name}.${podmanDomain}`, type, id), via);
      const records = (answer ? addressesIn(answer) : []).map(
        (data) => ({ type: isIPv6(data) ? 'AAAA' : 'A', data }) as const,
      );
      if (answer) return replyTo(question, { code: 'noError', records, forwards });
      if ((await projectNames()).includes(name)) return unknown();
    }
    return domain === podmanDomain ? unknown() : undefined;
  }

  /** Takes the name of a reverse lookup. Podman's server would forward the others. */
  #isOfBridge(reversed: string): boolean {
    const text = reversed.split('.').slice(0, 4).reverse().join('.');
    const subnets = this.all.flatMap((bridge) => bridge.subnets);
    return isIPv4(text) && subnets.some((subnet) => contains(cidr(subnet), address(text)));
  }

  /** Returns the answer of the first server that has the name. */
  async #ask(servers: readonly string[], message: Buffer, via: Via): Promise<Buffer | undefined> {
    const create = (server: string): Forwarder =>
      new Forwarder({ servers: () => [server], timeoutMs });
    const answers = await Promise.all(
      servers.map((server) =>
        this.#forwarders.getOrInsertComputed(server, create).ask(message, via),
      ),
    );
    return answers.find((answer) => answer !== null && isSuccess(answer)) ?? undefined;
  }

  /** The container's routes tell which bridges it is on. */
  #bridgesOf({ asker = '', home, others }: View): PodmanBridge[] {
    using sandbox = OpenNamespace.at(this.options.libc, asker);
    if (sandbox === undefined) return [];
    const isOfSkein = (server: string): boolean =>
      [home, ...others].some((zone) => zone?.contains(address(server)));
    return this.all.filter(({ servers }) =>
      servers.filter(isIPv4).some((server) => !isOfSkein(server) && isOnLink(sandbox, server)),
    );
  }
}
