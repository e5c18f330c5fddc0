// The resolver inside one Docker container. Containers ask Docker's resolver at 127.0.0.11, which knows only the containers of its own
// host. So rules in the container's namespace send those queries to sockets of this process, and it passes on to Docker's resolver what
// only Docker can answer: names of other Docker networks, and those of the container's own name servers.

import { closeSync, existsSync, openSync } from 'node:fs';
import { systemTime } from '@skein/machine';
import { inNamespace } from '@skein/netlink';
import { clientSocket } from './bind-sockets';
import type { Path } from './container-paths';
import type { ContainerUpstream } from './container-upstream';
import { daemonServers, sandboxMount } from './docker-files';
import { EngineClient } from './engine-client';
import type { EngineNames } from './engine-names';
import type { Via } from './forwarder';
import { NamesWait } from './names-wait';
import { engineResolver, exemptSource, redirectedPort, redirectQueries } from './query-redirect';
import type { QueryRedirect } from './query-redirect';
import { Resolver, resolverPort, type ResolverOptions } from './resolver';
import type { Sandbox } from './resolver-protocol';
import type { Upstream } from './responder';

export interface SandboxUpstreams {
  readonly paths: () => Path[];
  readonly engine: Upstream;
  readonly engineNames: EngineNames;
  readonly own: ContainerUpstream;
}

export interface SandboxResolverOptions extends ResolverOptions {
  readonly dockerSocket: string | undefined;
  /** Whether the container's own names are known. */
  readonly isNamed: () => boolean;
  /** Whether rules limit the names that it may look up. */
  readonly isLimited: () => boolean;
  /** Returns the mark with which Skein's queries reach Docker's resolver in such a container. */
  readonly mark: () => number;
  /** Gets the container's namespace, and Docker's resolver there. */
  readonly upstreamsIn: (netns: string, engine: Upstream) => SandboxUpstreams;
  readonly respond: (
    message: Buffer,
    via: Via,
    upstreams: SandboxUpstreams,
  ) => Promise<Buffer | null>;
}

/**
 * Before Docker 28, the namespace appears after the engine's last call to the plugin, and a mount sends no event. The engine then sets up
 * its own resolver and the interfaces before the container's program starts, which takes many times this interval.
 */
const lookEveryMs = 2;
/** After this, the namespace is looked for only at each check. */
const joinLimitMs = 30_000;

export class SandboxResolver {
  readonly #options: SandboxResolverOptions;
  readonly #wait: NamesWait;
  sandbox: Sandbox;
  resolver: Resolver | null = null;
  upstreams: SandboxUpstreams | undefined;
  /** Null while it is open. */
  fault: string | null = null;
  /** Each undoes a step of opening. */
  #closers: (() => void)[] = [];
  #daemonServers: readonly string[] = [];
  #engine: EngineClient | undefined;
  #redirect: QueryRedirect | undefined;
  /** Set while Docker's resolver is guarded. */
  #mark: number | undefined;
  #looking: NodeJS.Timeout | undefined;

  constructor(sandbox: Sandbox, options: SandboxResolverOptions) {
    this.sandbox = sandbox;
    this.#options = options;
    this.#wait = new NamesWait(options.isNamed, systemTime);
  }

  update(sandbox: Sandbox, isJoining: boolean): void {
    this.sandbox = sandbox;
    this.#followServers();
    this.followRules();
    if (isJoining) this.#wait.expectNames();
    clearTimeout(this.#looking);
    const endMs = performance.now() + (isJoining ? joinLimitMs : 0);
    const look = (): void => {
      if (!this.check() && performance.now() < endMs) this.#looking = setTimeout(look, lookEveryMs);
    };
    look();
  }

  /** Opens it if the namespace exists, and closes it if not. Returns whether it exists. */
  check(): boolean {
    const { key } = this.sandbox;
    if (existsSync(key) && this.resolver?.isOpen === true) return true;
    this.#undo();
    try {
      const path = sandboxMount(this.#options.libc, this.#options.dockerSocket, key);
      if (path !== null) this.#open(path);
      this.fault = path === null ? `its network namespace is not mounted at ${key}` : null;
      return path !== null;
    } catch (thrown) {
      this.#undo();
      const fault = thrown instanceof Error ? thrown.message : String(thrown);
      if (fault !== this.fault) {
        this.#options.failed('open the resolver of a container', { sandbox: key, fault });
      }
      this.fault = fault;
      return true;
    }
  }

  /** Invariant (P10): a container whose lookups are limited cannot ask Docker's resolver itself. */
  followRules(): void {
    try {
      this.#guardEngine();
    } catch {
      // Opening it again either works, or reports the fault.
      this.#undo();
      this.check();
    }
  }

  close(): void {
    clearTimeout(this.#looking);
    this.#undo();
  }

  #undo(): void {
    for (const close of this.#closers.splice(0).reverse()) close();
    this.resolver = null;
    this.upstreams = undefined;
    this.#redirect = undefined;
    this.#mark = undefined;
  }

  #guardEngine(): void {
    if (this.#redirect === undefined) return;
    const mark = this.#options.isLimited() ? this.#options.mark() : undefined;
    if (mark === this.#mark) return;
    this.#redirect.guardEngine(mark);
    this.#mark = mark;
    // A socket from before lacks the mark.
    if (mark !== undefined) this.#engine?.close();
  }

  #followServers(): void {
    const { dns = [] } = this.sandbox.settings ?? {};
    if (this.upstreams) this.upstreams.own.servers = dns.length > 0 ? dns : this.#daemonServers;
  }

  #open(path: string): void {
    const { libc, dockerSocket, respond, upstreamsIn } = this.#options;
    // Stays valid when the engine ends and its containers keep running.
    const namespace = openSync(path, 'r');
    this.#closers.push(() => closeSync(namespace));
    const netns = `/proc/self/fd/${namespace}`;
    const to = () => ({ address: engineResolver, port: resolverPort, mark: this.#mark });
    const engine = new EngineClient((via) =>
      inNamespace(libc, netns, () => clientSocket(libc, via, exemptSource, to())),
    );
    this.#engine = engine;
    this.#closers.push(() => engine.close());
    const upstreams = upstreamsIn(netns, engine);
    this.upstreams = upstreams;
    this.#daemonServers = daemonServers(libc, dockerSocket);
    this.#followServers();
    const place = { netns, addresses: [engineResolver], port: redirectedPort };
    const resolver = new Resolver(this.#options, place, async (message, via) => {
      await this.#wait.untilNamed();
      return respond(message, via, upstreams);
    });
    this.#closers.push(() => resolver.close());
    const redirect = redirectQueries(libc, netns);
    this.#closers.push(() => redirect.remove());
    this.#redirect = redirect;
    this.#guardEngine();
    this.resolver = resolver;
  }
}
