// Reads the gossip keys from a file, and again whenever it changes, so that keys can be rotated while the agent runs.
// An unreadable or invalid file changes nothing.

import { fileError, readText } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { every, plainValue, type Time } from '@skein/basics';

/** Base64 of 16, 24 or 32 bytes: AES-128, 192 or 256. */
export function isGossipKey(text: string): boolean {
  const isBase64 = /^[A-Za-z0-9+/]+={0,2}$/.test(text);
  return isBase64 && [16, 24, 32].includes(Buffer.from(text, 'base64').length);
}

/** The keys in the text, one per line. Null if a line is not a key or there are none. */
export function gossipKeysOf(text: string): string[] | null {
  const lines = text.split('\n').map(plainValue);
  const keys = lines.filter((line) => line !== '');
  return keys.length > 0 && keys.every(isGossipKey) ? keys : null;
}

export interface GossipKeyFileOptions {
  /** One key per line. The first encrypts. */
  readonly path: string;
  readonly time: Time;
  readonly logger: Logger;
  readonly onKeys: (keys: readonly string[]) => void;
}

const intervalMs = 1_000;

export class GossipKeyFile {
  #text = '';
  #cancel: (() => void) | undefined;

  constructor(private readonly options: GossipKeyFileOptions) {}

  /** Throws if there is no key at the start. */
  start(): readonly string[] {
    const { path, time } = this.options;
    const text = readText(path, 'SKEIN_GOSSIP_KEYS_FILE');
    const keys = gossipKeysOf(text);
    if (keys === null)
      throw fileError(
        path,
        'SKEIN_GOSSIP_KEYS_FILE',
        'contains no gossip keys; expected one key in base64 in each line',
      );
    this.#text = text;
    this.#cancel = every(time, intervalMs, () => this.look());
    return keys;
  }

  stop(): void {
    this.#cancel?.();
  }

  look(): void {
    const { path, logger, onKeys } = this.options;
    try {
      const text = readText(path, 'SKEIN_GOSSIP_KEYS_FILE');
      if (text === this.#text) return;
      this.#text = text;
      const keys = gossipKeysOf(text);
      if (keys === null)
        return logger.warn({ path }, 'no gossip keys in the file: using the previous keys');
      onKeys(keys);
      logger.info({ keys: keys.length }, 'gossip keys changed');
    } catch (thrown) {
      logger.failed('read the gossip keys', { path, fault: String(thrown) });
    }
  }
}
