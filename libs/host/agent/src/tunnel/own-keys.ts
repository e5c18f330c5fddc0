// The keys of this host. It makes one when its share first asks for it, and a second one to rotate. It publishes the public halves until its
// share has them, and forgets the old key when the registry has withdrawn it.

import type { Time } from '@skein/basics';
import { publishKeysContract, SkeinError } from '@skein/contracts';
import type { KeySlot, TunnelPeer } from '@skein/share';
import type { Needs } from '../needs';

/** Both in base64. */
export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}
export interface StoredKey extends KeyPair {
  readonly slot: KeySlot;
}

export interface KeyStorage {
  /** Oldest first. */
  readonly keys: readonly StoredKey[];
  saveKeys(keys: readonly StoredKey[]): void;
  makeKey(): KeyPair;
}

export interface OwnKeysOptions extends Needs<'hostId' | 'messenger' | 'logger'> {
  /** Of slot 0. */
  readonly port: number;
  readonly storage: KeyStorage;
  readonly time: Pick<Time, 'after'>;
}

const publishAgainMs = 500;
/**
 * Short at first: a container that waits for the first key starts after 3 s, also without it.
 * A slow registry needs longer to answer that a key is refused.
 */
const timeoutsMs = { first: 1_000, later: 5_000 };

export class OwnKeys {
  /** This host's own item of the share. */
  #committed: TunnelPeer | undefined;
  #isPublishing = false;
  /** Whether the last request got no answer in time. */
  #hasTimedOut = false;

  /** `onReplaced`: a key has changed without a new share. */
  constructor(
    private readonly options: OwnKeysOptions,
    private readonly onReplaced: () => void,
  ) {}

  /** Oldest first, without the private halves. */
  get all(): { publicKey: string; slot: KeySlot }[] {
    return this.options.storage.keys.map(({ publicKey, slot }) => ({ publicKey, slot }));
  }

  follow(committed: TunnelPeer | undefined): void {
    this.#committed = committed;
    if (committed === undefined) return;
    const { storage, logger } = this.options;
    const [, newest] = storage.keys;
    if (newest !== undefined && textOf(committed.keys) === textOf([newest])) {
      storage.saveKeys([newest]);
      logger.info({ publicKey: newest.publicKey }, 'rotated the key of the tunnel');
    }
    const isDue = committed.isRotationDue === true && this.#isPublished();
    if (storage.keys.length === 0 || (isDue && storage.keys.length === 1)) this.#add(storage.keys);
    void this.#publish();
  }

  stop(): void {
    this.#committed = undefined;
  }

  #add(kept: readonly StoredKey[]): void {
    const { storage } = this.options;
    storage.saveKeys([...kept, { ...storage.makeKey(), slot: kept[0]?.slot === 0 ? 1 : 0 }]);
  }

  #isPublished(): boolean {
    const { storage, port } = this.options;
    const { keys = [] } = this.#committed ?? {};
    return textOf(keys) === textOf(storage.keys) && this.#committed?.port === port;
  }

  async #publish(): Promise<void> {
    const { hostId: host, port, storage, messenger, time, logger } = this.options;
    if (this.#isPublishing || this.#committed === undefined || this.#isPublished()) return;
    this.#isPublishing = true;
    const [keys, replaces] = [this.all, this.#committed.keys.map(({ publicKey }) => publicKey)];
    const timeoutMs = this.#hasTimedOut ? timeoutsMs.later : timeoutsMs.first;
    this.#hasTimedOut = false;
    try {
      await messenger.request(publishKeysContract, { host, port, keys, replaces }, { timeoutMs });
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      this.#hasTimedOut = code === 'deadline_exceeded';
      logger.failed('publish the keys of the tunnel', { code, fault: message });
      if (code === 'host_conflict' && textOf(keys) === textOf(storage.keys)) {
        this.#add(storage.keys.slice(0, -1));
        this.onReplaced();
      }
    }
    // The share with these keys may still be on its way. Keys that were made meanwhile need not wait for it.
    time.after(textOf(keys) === textOf(storage.keys) ? publishAgainMs : 0, () => {
      this.#isPublishing = false;
      void this.#publish();
    });
  }
}

function textOf(keys: readonly { readonly publicKey: string }[]): string {
  return keys.map(({ publicKey }) => publicKey).join();
}
