// How many spares a network gives each host. Every command loads this file, so it has no schema.

/** Each host of a network gets all its spares in its share, so their number must stay small. */
export const maxSpares = 64;

/** Undefined unless the text is a valid number of spares. */
export function parseSpares(text: string): number | undefined {
  const count = /^\d+$/.test(text.trim()) ? Number(text) : Infinity;
  return count <= maxSpares ? count : undefined;
}
