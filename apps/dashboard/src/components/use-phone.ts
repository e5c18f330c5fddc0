// Whether the window is as narrow as a phone's. The style sheets have the same limit.

import { useSyncExternalStore } from 'react';

const query = window.matchMedia('(max-width: 760px)');

function follow(onChange: () => void): () => void {
  query.addEventListener('change', onChange);
  return () => query.removeEventListener('change', onChange);
}

export const useIsPhone = (): boolean => useSyncExternalStore(follow, () => query.matches);
