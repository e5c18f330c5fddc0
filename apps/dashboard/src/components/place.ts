// What the fragment of the URL names: a view, and something in it, as in `#/projects/shop`.

import { useSyncExternalStore } from 'react';

export function followHash(onChange: () => void): () => void {
  window.addEventListener('hashchange', onChange);
  return () => window.removeEventListener('hashchange', onChange);
}

export function usePlace(): { path: string | undefined; name: string | undefined } {
  const hash = useSyncExternalStore(followHash, () => window.location.hash);
  const [, path, name] = /^#\/?([^/?]*)(?:\/([^?]+))?/.exec(hash) ?? [];
  return { path, name };
}
