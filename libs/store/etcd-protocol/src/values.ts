// etcd's values are bytes; those of Skein's store are text. Valid UTF-8 is stored as it is. Other values are stored as data URLs, so
// nothing is lost.

import { isUtf8 } from 'node:buffer';

/** Precedes values that are not valid UTF-8. Text that starts with it is stored in the same way, so it is read back unchanged. */
export const binaryPrefix = 'data:application/octet-stream;base64,';

/** A write to the store has at most 768 KiB of JSON, in which a control character takes six bytes. */
const maxJsonBytes = 766 * 1_024;
/** As a data URL, this fits into a value of the store. */
const maxEncodedBytes = 383 * 1_024;

export function valueText(value: Buffer): string {
  if (isUtf8(value)) {
    const text = value.toString();
    if (!text.startsWith(binaryPrefix) && !fitsOnlyEncoded(value, text)) return text;
  }
  return binaryPrefix + value.toString('base64');
}

function fitsOnlyEncoded({ length }: Buffer, text: string): boolean {
  if (length * 6 <= maxJsonBytes || length > maxEncodedBytes) return false;
  return Buffer.byteLength(JSON.stringify(text)) > maxJsonBytes;
}

export function valueBytes(text: string): Buffer {
  if (text.startsWith(binaryPrefix)) {
    const encoded = text.slice(binaryPrefix.length);
    const value = Buffer.from(encoded, 'base64');
    if (value.toString('base64') === encoded) return value;
  }
  return Buffer.from(text);
}
