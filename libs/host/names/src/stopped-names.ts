// The names of a network's containers that do not run now. Such a name leads to no other project,
// and not to the internet (P16).

import { append } from '@skein/basics';
import type { Ownership } from '@skein/share';

/** A container that has a name, whether or not the name leads to it. */
export interface NameOwner {
  readonly project?: string | undefined;
  readonly service?: string | undefined;
  /** The name of the service within its project, if that is another. */
  readonly plainName?: string | undefined;
  readonly hostname?: string | undefined;
  /** The names that it shares with no other project. */
  readonly ownership?: Ownership | undefined;
  /** When it has ended, if the share no longer has it. */
  readonly atMs?: number;
}

export interface OwnedNames extends NameOwner {
  readonly name: string;
  readonly aliases: readonly string[];
}

/** A redeploy removes a container some time before its replacement has the names. */
const redeployMs = 60_000;

/** Returns the names that the container owns, also with its project, such as `app.shop`. */
export function ownNamesOf({ ownership }: NameOwner): string[] {
  const { names = [], project } = ownership ?? {};
  return project === undefined ? [...names] : names.flatMap((own) => [own, `${own}.${project}`]);
}

export function allNames(container: OwnedNames): Set<string> {
  const { name, aliases, service = name } = container;
  return new Set([name, ...aliases, service, ...ownNamesOf(container)]);
}

export class StoppedNames {
  #stopped = new Map<string, NameOwner[]>();
  /** The names of the containers that have just ended. */
  readonly #ended = new Map<string, (NameOwner & { readonly atMs: number })[]>();

  replace(stopped: readonly OwnedNames[]): void {
    this.#stopped = new Map();
    for (const container of stopped)
      for (const name of allNames(container)) append(this.#stopped, name, container);
  }

  noteEnded(container: OwnedNames, atMs: number): void {
    const { project } = container;
    for (const name of allNames(container)) {
      const others = this.#ended.get(name)?.filter((owner) => owner.project !== project) ?? [];
      this.#ended.set(name, [...others, { ...container, atMs }]);
    }
  }

  forgetOld(nowMs: number): void {
    for (const [name, owners] of this.#ended) {
      const recent = owners.filter(({ atMs }) => nowMs - atMs < redeployMs);
      if (recent.length === 0) this.#ended.delete(name);
      else this.#ended.set(name, recent);
    }
  }

  ownersOf(name: string): NameOwner[] {
    return [...(this.#stopped.get(name) ?? []), ...(this.#ended.get(name) ?? [])];
  }
}
