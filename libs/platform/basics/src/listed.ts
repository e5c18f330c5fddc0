// Shortens a list of names for a message.

/** Returns a text such as "h1, h2 and 3 more". */
export function listed(names: readonly string[], most = 5, separator = ', '): string {
  const more = names.length - most;
  return `${names.slice(0, most).join(separator)}${more > 0 ? ` and ${more} more` : ''}`;
}
