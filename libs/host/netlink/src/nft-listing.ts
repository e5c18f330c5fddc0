// Parses the output of `nft list table` for the text of rules, which only nft can print.

/** By the name of their chain. */
export function rulesIn(listing: string): Map<string, string[]> {
  const blocks = listing.matchAll(/^\tchain "?([^\s"]+)"? \{\n((?:\t\t.*\n)*)\t\}/gm);
  const isRule = (line: string): boolean => !/^($|comment |type \S+ hook )/.test(line);
  return new Map(
    [...blocks].map(([, name = '', body = '']) => [
      name,
      body
        .split('\n')
        .map((line) => line.trim())
        .filter(isRule),
    ]),
  );
}
