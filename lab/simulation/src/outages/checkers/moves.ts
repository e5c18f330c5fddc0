// Tells from the engines' history whether a container that is down may have moved to another host,
// so that its agent must leave it alone. All hosts use the same names, so most namesakes are
// replicas, whose restarts are no moves.

import { addressesOf, type Container } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { CheckedWorld } from './checked-world';
import { isReady } from './keeps-running';
import type { PushedShares } from './pushed-shares';

/** An agent has this long to note a replica, and to save that. */
const notedWithinMs = 2_000;

interface Pair {
  /** Since when both have run, and the own agent has known of both. */
  sinceMs: number | undefined;
  isNoted: boolean;
  /** A replica is a container with its address. With another one, it may be new. */
  readonly identity: string;
}

export class Moves {
  readonly #moved = new Set<Container>();
  /** For each container, its namesakes on other hosts. */
  readonly #pairs = new Map<Container, Map<Container, Pair>>();

  constructor(
    private readonly world: CheckedWorld,
    private readonly pushed: PushedShares,
  ) {}

  mayHaveMoved(container: Container): boolean {
    return this.#moved.has(container);
  }

  started(host: DockerHost, container: Container): void {
    this.#moved.delete(container);
    for (const other of this.#namesakesOf(host, container)) {
      const pair = this.#pairs.get(other)?.get(container);
      const isReplica = pair?.isNoted === true && pair.identity === identityOf(other, container);
      if (!isReplica) this.#pairs.get(other)?.delete(container);
      // A host learns of the start only later, so its container may fail after it.
      if (!isReplica) this.#moved.add(other);
    }
  }

  /** The host's files are no longer true. */
  forget({ engine }: DockerHost): void {
    for (const container of engine.containers) {
      this.#pairs.delete(container);
      this.#moved.add(container);
    }
  }

  look(): void {
    const { hosts, nowMs } = this.world;
    for (const host of hosts.values()) {
      const isKnown = ({ run }: Container): boolean =>
        run !== undefined &&
        isReady(host) &&
        this.pushed
          .of(host)
          .every((share) => share?.endpoints.some(({ mac, isKept }) => mac === run.mac && !isKept));
      for (const own of host.engine.containers) {
        const pairs = this.#pairs.get(own) ?? new Map<Container, Pair>();
        this.#pairs.set(own, pairs);
        const namesakes = this.#namesakesOf(host, own);
        for (const other of namesakes) {
          const pair = pairs.get(other);
          if (isKnown(own) && isKnown(other)) {
            const sinceMs = pair?.sinceMs ?? nowMs();
            const isNoted = pair?.isNoted === true || nowMs() - sinceMs >= notedWithinMs;
            pairs.set(other, {
              sinceMs,
              isNoted,
              identity: pair?.identity ?? identityOf(own, other),
            });
          } else if (pair !== undefined) pair.sinceMs = undefined;
        }
        const isNew = (other: Container) => other.run && pairs.get(other)?.isNoted !== true;
        if (isKnown(own) && !namesakes.some(isNew)) this.#moved.delete(own);
      }
    }
  }

  #namesakesOf(host: DockerHost, { spec }: Container): Container[] {
    return [...this.world.hosts.values()]
      .filter((other) => other !== host)
      .flatMap(({ engine }) => engine.containers)
      .filter((other) => other.spec.name === spec.name && other.spec.networkId === spec.networkId);
  }
}

const identityOf = (own: Container, other: Container): string =>
  `${own.id} ${other.id} ${addressesOf(other.run)[0]}`;
