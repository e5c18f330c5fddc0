// What the user has chosen in the frame: the network, which stays across views, and the search.

import { createContext, useContext } from 'react';
import { search } from '../model/search';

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

/** Returns the items that the search finds in their texts, with exact matches first. */
export function useFound<Item>(items: readonly Item[], textsOf: (item: Item) => readonly string[]) {
  return search(items, useSelection().words, textsOf);
}
