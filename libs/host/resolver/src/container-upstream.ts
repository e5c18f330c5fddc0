// Answers the outside names of one Podman container through the servers of its option `--dns`.
// Podman tells them only after it has started the container's program, so the first queries wait.

import { isIPv6 } from 'node:net';
import { systemTime } from '@skein/machine';
import { inNamespace, type Libc } from '@skein/netlink';
import { clientSocket } from './bind-sockets';
import { Forwarder, type Via } from './forwarder';
import { NamesWait } from './names-wait';
import { resolverPort } from './resolver';
import type { Upstream } from './responder';

export interface ContainerUpstreamOptions {
  readonly libc: Libc;
  readonly netns: string;
  readonly ofHost: Upstream;
  /** `resolver`: Skein's own. `network`: it is in one of the container's Skein networks. */
  readonly placeOf: (server: string) => 'resolver' | 'network' | 'outside';
}

export class ContainerUpstream implements Upstream {
  /** Null until Podman has told them. */
  servers: readonly string[] | null = null;
  readonly #wait = new NamesWait(() => this.servers !== null, systemTime);
  readonly #forwarder = new Forwarder({
    servers: () => this.#otherServers(),
    open: (via, server) => this.#open(via, server),
  });

  constructor(private readonly options: ContainerUpstreamOptions) {
    this.#wait.expectNames();
  }

  async ask(question: Buffer, via: Via): Promise<Buffer | null> {
    await this.#wait.untilNamed();
    const upstream = this.#otherServers().length === 0 ? this.options.ofHost : this.#forwarder;
    return upstream.ask(question, via);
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
