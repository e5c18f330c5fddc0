// Tells a network object that was removed from one that is in another data root. An engine that
// starts before its disk is mounted, or before its backup is restored, has no objects. Their
// bindings must stay, or the cluster would delete the networks of its Compose projects.

import type { EngineNetwork, PluginState } from './plugin-core';

export class DataRoots {
  /** The data root of the last comparison. Bindings that were made since then belong to it. */
  #last: string | undefined;

  /**
   * Deletes the bindings of removed objects. `older`: the ids of the bindings that are older than
   * the list of objects. `networks`: those of the cluster, or null if they are unknown.
   */
  prune(
    bindings: PluginState['bindings'],
    older: ReadonlySet<string>,
    objects: readonly Pick<EngineNetwork, 'id' | 'name'>[],
    networks: readonly { readonly id: string }[] | null,
  ): void {
    // An engine creates this network once for each data root.
    const current = objects.find(({ name }) => name === 'none')?.id;
    const listed = new Set(objects.map(({ id }) => id));
    const boundHere = new Set(objects.map(({ id }) => bindings.get(id)?.network));
    for (const [id, binding] of bindings) {
      if (!older.has(id) && !listed.has(id)) continue;
      const dataRoot = listed.has(id) ? current : (binding.dataRoot ?? this.#last ?? current);
      const mayExist = networks?.some((network) => network.id === binding.network) ?? true;
      const holdsNetwork = dataRoot !== current && mayExist && !boundHere.has(binding.network);
      if (!listed.has(id) && !holdsNetwork) bindings.delete(id);
      else if (binding.dataRoot !== dataRoot) bindings.set(id, { ...binding, dataRoot });
    }
    this.#last = current;
  }
}
