// Reads text from users and their files, with any line ends and quotes.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/**
 * Decodes UTF-8, or the encoding of a byte-order mark. All line ends become `\n`. `fatal`: throw a
 * TypeError on invalid bytes instead of replacing them.
 */
export function decodeText(bytes: Uint8Array, options: { readonly fatal?: boolean } = {}): string {
  const text = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', options).decode(bytes);
  return text.replace(/\r\n?/g, '\n');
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
