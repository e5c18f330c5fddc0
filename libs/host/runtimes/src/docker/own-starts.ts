// The starts that the agent makes itself, as after a boot. Before Docker 29, the request for an
// address does not name its container, so two that ask together could get each other's (P16). A
// start therefore begins when the one before has all its addresses, and the rest runs side by side.

import type { KnownContainer } from '@skein/agent';
import { Mutex } from '@skein/basics';
import type { Container } from '../containers/container';

interface OwnStart {
  /** The networks in which it has no address yet. `undefined` stands for one that is not known. */
  readonly awaited: Set<string | undefined>;
  readonly endTurn: () => void;
}

export class OwnStarts {
  /** By the container's name. */
  readonly #starts = new Map<string, OwnStart>();
  readonly #turns = new Mutex();

  async run<Result>(
    { name, attachments }: Pick<Container, 'name' | 'attachments'>,
    start: () => Promise<Result>,
  ): Promise<Result> {
    const begun = Promise.withResolvers<void>();
    const ended = Promise.withResolvers<void>();
    void this.#turns.pass(() => {
      begun.resolve();
      return ended.promise;
    });
    await begun.promise;
    const ids = attachments.map(({ networkId }) => networkId).filter((id) => id !== null);
    this.#starts.set(name, { awaited: new Set(ids), endTurn: ended.resolve });
    try {
      return await start();
    } finally {
      this.#starts.delete(name);
      ended.resolve();
    }
  }

  /** Returns the containers that may be asking for an address, with the agent's own start first. */
  candidates(networkId: string, idle: readonly KnownContainer[]): KnownContainer[] {
    const awaits = ({ name }: KnownContainer): boolean | undefined => {
      const awaited = this.#starts.get(name)?.awaited;
      return awaited && (awaited.has(networkId) || awaited.has(undefined));
    };
    return [...idle.filter(awaits), ...idle.filter((container) => awaits(container) === undefined)];
  }

  /** To be called when an endpoint has its addresses. Only a certain asker ends its turn. */
  addressed(networkId: string, askers: readonly KnownContainer[] = []): void {
    const start = askers.length === 1 ? this.#starts.get(askers[0]!.name) : undefined;
    start?.awaited.delete(networkId);
    if (start?.awaited.size === 0) start.endTurn();
  }
}
