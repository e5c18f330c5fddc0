// Answers the outside names of one container through the servers of its option `--dns`.
// Podman tells them only after it has started the container's program, so the first queries wait.

import { isIPv6 } from 'node:net';
import { systemTime } from '@skein/machine';
import { inNamespace, type Libc } from '@skein/netlink';
import { clientSocket } from './bind-sockets';
import { Forwarder, type Via } from './forwarder';
import { NamesWait } from './names-wait';
import { resolverPort } from './resolver';
import type { Upstream } from './responder';

/** `resolver`: Skein's own. `network`: the container reaches it, and the host does not. */
export type ServerPlace = 'resolver' | 'network' | 'outside';

export interface ContainerUpstreamOptions {
  readonly libc: Libc;
  readonly netns: string;
  readonly ofHost: Upstream;
  readonly placeOf: (server: string) => ServerPlace;
}

export class ContainerUpstream implements Upstream {
  /** Null until Podman has told them. */
  servers: readonly string[] | null = null;
  projectNames: readonly string[] = [];
  readonly #wait = new NamesWait(() => this.servers !== null, systemTime);
  readonly #forwarder = new Forwarder({
    servers: () => this.#otherServers(),
    open: (via, server) => this.#open(via, server),
  });
  readonly #inside = new Forwarder({
    servers: () => this.serversIn('network'),
    open: (via, server) => this.#open(via, server),
  });
  readonly #fromHost = new Forwarder({ servers: () => this.serversIn('outside') });

  constructor(private readonly options: ContainerUpstreamOptions) {
    this.#wait.expectNames();
  }

  async toldProjectNames(): Promise<readonly string[]> {
    await this.#wait.untilNamed();
    return this.projectNames;
  }

  async ask(question: Buffer, via: Via): Promise<Buffer | null> {
    await this.#wait.untilNamed();
    const upstream = this.#otherServers().length === 0 ? this.options.ofHost : this.#forwarder;
    return upstream.ask(question, via);
  }

  /** Asks only the servers that are containers, under the policy. Undefined: there is none. */
  async askInside(question: Buffer, via: Via): Promise<Buffer | null | undefined> {
    await this.#wait.untilNamed();
    return this.isAskedFromHost ? undefined : this.#inside.ask(question, via);
  }

  get isAskedFromHost(): boolean {
    return this.serversIn('network').length === 0;
  }

  /** Leaves out the servers that are containers, or whose answers pass through one. */
  async askFromHost(question: Buffer, via: Via): Promise<Buffer | null> {
    await this.#wait.untilNamed();
    const upstream = this.serversIn('outside').length === 0 ? this.options.ofHost : this.#fromHost;
    return upstream.ask(question, via);
  }

  serversIn(place: ServerPlace): string[] {
    return (this.servers ?? []).filter((server) => this.options.placeOf(server) === place);
  }

  #otherServers(): string[] {
    return (this.servers ?? []).filter((server) => this.options.placeOf(server) !== 'resolver');
  }

  /**
   * Like Podman's own name server, it asks from the host. Another container is asked from this
   * container's namespace, since the host does not reach it, and so that the policy applies.
   */
  #open(via: Via, address: string): number | undefined {
    const { libc, netns, placeOf } = this.options;
    if (placeOf(address) === 'outside') return undefined;
    const source = isIPv6(address) ? '::' : '0.0.0.0';
    return inNamespace(libc, netns, () =>
      clientSocket(libc, via, source, { address, port: resolverPort }),
    );
  }
}
