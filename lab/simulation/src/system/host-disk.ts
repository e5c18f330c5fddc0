// The file in which a simulated host saves its state. A power cut loses what was not synced, except for a random start of it.

import type { StateFile } from '@skein/agent';
import { elapsed, type Time } from '@skein/basics';
import type { Random } from '../random';

/** As in the agent's own file. */
const syncAfterMs = 200;
const longestSyncMs = 5;
/** Small, so that files are written again in every run. */
const maxChanges = 200;

export class StateDisk {
  #text: string | undefined;
  #syncedLength = 0;
  #changes = 0;

  constructor(private readonly random: Random) {}

  /** For one run of the agent. */
  open(time: Time): StateFile {
    const sync = async (): Promise<void> => {
      if (this.#syncedLength === this.#text?.length) return;
      const [text = '', { length }] = [this.#text, this.#text ?? ''];
      await elapsed(time, this.random.next() * longestSyncMs);
      if (this.#text?.startsWith(text)) this.#syncedLength = Math.max(this.#syncedLength, length);
    };
    let isSyncDue = false;
    return {
      read: () => this.#text,
      sync: () => sync().then(() => true),
      discard: () => this.replace(undefined),
      write: (whole, line) => {
        if (line === undefined || this.#changes >= maxChanges) return this.replace(whole());
        this.#text += line;
        this.#changes += 1;
        if (isSyncDue) return;
        isSyncDue = true;
        time.after(syncAfterMs, () => {
          isSyncDue = false;
          void sync();
        });
      },
    };
  }

  /** What a copy of the disk has. */
  get text(): string | undefined {
    return this.#text;
  }

  replace(text: string | undefined): void {
    [this.#text, this.#syncedLength, this.#changes] = [text, text?.length ?? 0, 0];
  }

  losePower(): void {
    const unsynced = (this.#text?.length ?? 0) - this.#syncedLength;
    const kept = this.random.chance(0.7) ? 0 : this.random.int(unsynced + 1);
    this.replace(this.#text?.slice(0, this.#syncedLength + kept));
  }
}
