// Reads text from users and their files in any encoding, and with any line ends and quotes.

/**
 * Decodes a text file in UTF-8 or UTF-16, with or without a byte-order mark. All line ends become `\n`. `fatal`: throw
 * a TypeError on invalid bytes instead of replacing them.
 */
export function decodeText(bytes: Uint8Array, options: { readonly fatal?: boolean } = {}): string {
  const text = new TextDecoder(encodingOf(bytes), options).decode(bytes);
  return text.replace(/\r\n?/g, '\n');
}

/** Text contains no zero bytes, so a zero among the first two bytes is half of a UTF-16 character. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  return 'utf-8';
}

const quoted = /^(?:"([^"]*)"|'([^']*)'|[“„]([^“”„]*)[”“]|‘([^‘’]*)’)$/;

/** A single value, such as a key, a token or an address, without surrounding white space and quotes. */
export function plainValue(text: string): string {
  const value = text.trim();
  const inside = quoted
    .exec(value)
    ?.slice(1)
    .find((part) => part !== undefined);
  return inside?.trim() ?? value;
}
