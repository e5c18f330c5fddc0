// Conditions of a store transaction that fail if somebody else has written in the meantime.

/** Succeeds if the key still has this revision. 0 means that it does not exist. */
export function unchanged(key: string, modRevision: number) {
  return { key, target: 'modRevision', operator: '=', value: modRevision } as const;
}

/** Succeeds if no key with this prefix was written after `revision`. Deletions since then do not matter. */
export function unwrittenSince(key: string, revision: number) {
  return { key, prefix: true, target: 'modRevision', operator: '<', value: revision + 1 } as const;
}
