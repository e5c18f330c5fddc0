// Names links of the host in its firewall rules. No rule there may use the index of a link: nft
// saves an index as the link's name, and refuses a whole file in which one such link is missing.

/** nft has no escapes for these characters, and `nftScript` refuses the last two. */
const unquotable = /["*\\;#].*/s;

export const isQuotable = (name: string): boolean => !unquotable.test(name);

/**
 * Returns a match for packets that come from this link. If nft cannot quote its name, the match
 * covers all links whose names begin in the same way.
 */
export function fromLink(name: string): string {
  const pattern = name.replace(unquotable, '*');
  return pattern === '*' ? 'iifname != "lo"' : `iifname "${pattern}"`;
}
