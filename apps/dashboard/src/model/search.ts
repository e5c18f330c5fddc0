// Finds items by the words of a search. Pure.

import { withoutPrefix } from '@skein/ip';
import { containerName, hostName, networkName, type Endpoint, type World } from './world';

/**
 * Returns the items that have each word in one of their texts. Those whose texts equal more of the
 * words come first, and the first text, which is the item's name, counts double.
 */
export function search<Item>(
  items: readonly Item[],
  words: readonly string[],
  textsOf: (item: Item) => readonly string[],
): readonly Item[] {
  if (words.length === 0) return items;
  const found = items.flatMap((item) => {
    const texts = textsOf(item).map((text) => text.toLowerCase());
    if (!words.every((word) => texts.some((text) => text.includes(word)))) return [];
    const exact = words.filter((word) => texts.includes(word)).length;
    return { item, rank: exact + Number(words.includes(texts[0] ?? '')) };
  });
  return found.sort((one, other) => other.rank - one.rank).map(({ item }) => item);
}

export function endpointTexts(world: World, endpoint: Endpoint): string[] {
  const { name, service = '', project = '', networkId, host, addresses } = endpoint;
  const place = [networkName(world, networkId), hostName(world, host)];
  return [
    containerName(endpoint),
    name,
    service,
    project,
    ...place,
    ...addresses.map(withoutPrefix),
    ...addresses,
  ];
}
