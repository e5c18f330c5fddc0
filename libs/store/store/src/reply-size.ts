// The size of replies as JSON, and its limit. All replicas must measure alike, because the end of a range inside a
// transaction is part of the stored reply.

import { type KeyValue, type StoreEvent } from './types';

/** Maximum JSON bytes of keys and values in one reply, unless a single key is larger. */
export const maxReplyBytes = 700 * 1024;
/** JSON bytes of a key's numbers, names and punctuation. */
const kvOverhead = 160;

/** The remaining size of a reply. */
export class Room {
  private left = maxReplyBytes;
  private isUntouched = true;

  /** Whether another key fits. The first one always does. */
  take(kv: KeyValue, keysOnly: boolean): boolean {
    const bytes = kvBytes(kv, keysOnly);
    if (bytes > this.left && !this.isUntouched) return false;
    this.left -= bytes;
    this.isUntouched = false;
    return true;
  }
}

function kvBytes({ key, value, lease }: KeyValue, keysOnly: boolean): number {
  const text = keysOnly ? 0 : jsonBytes(value);
  return kvOverhead + jsonBytes(key) + text + (lease === undefined ? 0 : jsonBytes(lease) + 11);
}

/** Approximate JSON length of events. Fast, but escapes and UTF-8 can take up to six times as many bytes. */
export function charactersOf(events: readonly StoreEvent[]): number {
  let characters = 0;
  for (const { kv, previous } of events) {
    characters += kvOverhead + kv.key.length + kv.value.length;
    if (previous !== undefined) {
      characters += kvOverhead + previous.key.length + previous.value.length;
    }
  }
  return characters;
}

/** UTF-8 bytes of a text in JSON, without quotes. Never too low. */
export function jsonBytes(text: string): number {
  let bytes = text.length;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit === 0x22 || unit === 0x5c) bytes += 1;
    else if (unit < 0x20) bytes += 5;
    else if (unit >= 0xd800 && unit <= 0xdfff) bytes += 5;
    else if (unit >= 0x800) bytes += 2;
    else if (unit >= 0x80) bytes += 1;
  }
  return bytes;
}
