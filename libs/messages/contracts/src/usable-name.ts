// Detects names that programs would not look up in DNS, because they take them for something else.

/** Why a lower-case name can't be looked up, and what to do about it. Null if it can. */
export function whyUnusable(name: string): string | null {
  if (name.startsWith('-')) return `'${name}' starts with '-': the C library rejects such names`;
  if (/(^|\.)localhost$/.test(name)) {
    return `'${name}' always resolves to the local machine: choose another name`;
  }
  if (isAddress(name)) {
    return `'${name}' would be read as an IPv4 address: add a letter, such as 'c-${name}'`;
  }
  return null;
}

/**
 * Parses like inet_aton of the C library: one to four numbers, decimal, octal or hexadecimal. The last one fills the
 * remaining bytes: `10` is 0.0.0.10 and `0x7f.1` is 127.0.0.1.
 */
function isAddress(name: string): boolean {
  const parts = name.split('.').map(numberOf);
  if (parts.length > 4) return false;
  const last = parts.length - 1;
  return parts.every((part, at) => part < (at === last ? 256 ** (4 - last) : 256));
}

/** NaN if it is not a number in C. */
function numberOf(text: string): number {
  if (/^0x[0-9a-f]+$/.test(text)) return Number.parseInt(text, 16);
  if (/^0[0-7]*$/.test(text)) return Number.parseInt(text, 8);
  return /^[1-9]\d*$/.test(text) ? Number(text) : Number.NaN;
}
