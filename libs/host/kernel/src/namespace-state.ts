// What one namespace should have, and where the kernel may differ from that.

import { append } from '@skein/basics';
import { diff, type ObjectsByKey } from './diff';
import { differenceOf } from './difference';
import type { Change } from './kernel';
import { keyOf } from './keys';
import { hostNetns, type KernelObject, type Port } from './objects';

/** Decides about a found object that is not wanted. Returns its purpose if it is Skein's to remove, or null if it stays. */
export type Ownership = (object: KernelObject, all: readonly KernelObject[]) => string | null;

export class NamespaceState {
  readonly #wanted = new Map<string, KernelObject>();
  /** For keys that are wanted more than once: the objects before the last, which is the one that counts. */
  readonly #earlier = new Map<string, KernelObject[]>();
  /** What the kernel has under the keys where it may differ. Everywhere else it has what is wanted. */
  #found = new Map<string, KernelObject | undefined>();

  get wanted(): ObjectsByKey {
    return this.#wanted;
  }

  get isSettled(): boolean {
    return this.#found.size === 0;
  }

  want(object: KernelObject): void {
    const key = keyOf(object);
    const before = this.#touch(key);
    if (before !== undefined) append(this.#earlier, key, before);
    this.#wanted.set(key, object);
  }

  /** Undoes one `want` of an equal object. */
  drop(object: KernelObject): void {
    const key = keyOf(object);
    const last = this.#touch(key);
    const earlier = this.#earlier.get(key);
    if (earlier === undefined || last === undefined) return void this.#wanted.delete(key);
    const text = JSON.stringify(object);
    const wants = [...earlier, last];
    const dropped = wants.findLastIndex((wanted) => JSON.stringify(wanted) === text);
    if (dropped < 0) return;
    wants.splice(dropped, 1);
    this.#wanted.set(key, wants.pop() as KernelObject);
    if (wants.length === 0) this.#earlier.delete(key);
    else this.#earlier.set(key, wants);
  }

  /** Takes everything that was read from the namespace, and keeps what differs for the next changes. */
  observe(objects: readonly KernelObject[], ownership: Ownership): void {
    this.#found = this.differences(objects, ownership);
  }

  /** What was read under each key where it is not what is wanted. */
  differences(
    objects: readonly KernelObject[],
    ownership: Ownership,
  ): Map<string, KernelObject | undefined> {
    const foundFor = new Map<KernelObject, KernelObject>();
    const unwanted = new Map<string, KernelObject>();
    for (const object of objects) {
      const key = keyOf(object);
      const wanted = this.#wanted.get(key);
      if (wanted !== undefined) foundFor.set(wanted, object);
      else {
        const purpose = ownership(object, objects);
        if (purpose !== null) unwanted.set(key, { ...object, purpose });
      }
    }
    const differing = new Map<string, KernelObject | undefined>();
    for (const [key, wanted] of this.#wanted) {
      const found = foundFor.get(wanted);
      if (found === undefined || differenceOf(wanted, found) !== null) differing.set(key, found);
    }
    for (const [key, object] of unwanted) differing.set(key, object);
    return differing;
  }

  changes(): Change[] {
    return diff(this.#wanted, this.#found);
  }

  /** Call when `changes` were applied. Those that failed are returned again. */
  settle(failed: readonly Change[]): void {
    const keys = failed.map(({ object }) => keyOf(object));
    const left = failed.map(({ action, object, found }) => (action === 'put' ? found : object));
    this.#found = new Map(keys.map((key, at) => [key, left[at]]));
  }

  /** The wanted objects that the kernel is believed to have. */
  present(): KernelObject[] {
    const isAbsent = (key: string): boolean => this.#found.has(key) && !this.#found.get(key);
    return [...this.#wanted].flatMap(([key, wanted]) => (isAbsent(key) ? [] : wanted));
  }

  /** The wanted ports that the kernel is believed to have up. */
  upPorts(): Port[] {
    return [...this.#wanted].flatMap(([key, wanted]) => {
      const found = this.#found.has(key) ? this.#found.get(key) : wanted;
      return wanted.kind === 'port' && found?.kind === 'port' && found.isUp ? wanted : [];
    });
  }

  /** Whether the kernel is believed to have a link to the host's namespace up. */
  isUplinkUp(): boolean {
    return [...this.#wanted].some(([key, wanted]) => {
      const found = this.#found.has(key) ? this.#found.get(key) : wanted;
      return found?.kind === 'interface' && found.sandbox === hostNetns && found.isUp;
    });
  }

  /** Takes note of a change that was made beside the wanted ones. */
  note(found: KernelObject): void {
    this.#found.set(keyOf(found), found);
  }

  noteRemoved(object: KernelObject): void {
    this.#found.set(keyOf(object), undefined);
  }

  /** Returns what was wanted so far. */
  #touch(key: string): KernelObject | undefined {
    const before = this.#wanted.get(key);
    if (!this.#found.has(key)) this.#found.set(key, before);
    return before;
  }
}
