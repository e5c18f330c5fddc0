// What the user has chosen in the frame: the network, which stays across views, and the search.

import { createContext, useContext } from 'react';

interface Selection {
  readonly networkId: string | undefined;
  readonly chooseNetwork: (id: string | undefined) => void;
  /** In lower case. Empty while nothing is searched. */
  readonly words: readonly string[];
}

export const SelectionContext = createContext<Selection>({
  networkId: undefined,
  chooseNetwork: () => undefined,
  words: [],
});

export const useSelection = (): Selection => useContext(SelectionContext);

/** Returns the items whose text contains each word of the search. */
export function useFound<Item>(items: readonly Item[], textOf: (item: Item) => string) {
  const { words } = useSelection();
  if (words.length === 0) return items;
  return items.filter((item) => {
    const text = textOf(item).toLowerCase();
    return words.every((word) => text.includes(word));
  });
}
