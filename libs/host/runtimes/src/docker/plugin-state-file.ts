// The file that keeps the plugin's state when the agent restarts. Changes are appended. From time to time, the whole state is written to
// a new file that replaces the old one, which is much more expensive. What it says about networks is synced, since the engine needs
// that after a power cut, when no manager may answer (P12).

import { closeSync, fdatasyncSync, mkdirSync, openSync, renameSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { PluginState, PluginStateJournal, readPluginState } from './plugin-core';

/** Size of the appended changes after which the whole state is written again. */
const maxChangesBytes = 256 * 1_024;

export class PluginStateFile {
  readonly #path: string;
  readonly #journal = new PluginStateJournal();
  /** The open file, for appending. Undefined: the next write must write the whole state. */
  #file: number | undefined;
  #changesBytes = 0;

  constructor(stateDir: string) {
    this.#path = join(stateDir, 'docker-door.json');
  }

  /** Renames an unreadable file. Its content is then restored from the lists of the engine and the registry. */
  read(logger: Logger): PluginState {
    let text: string;
    try {
      text = readOwnFile(this.#path);
    } catch {
      return new PluginState();
    }
    try {
      return readPluginState(text);
    } catch (thrown) {
      const aside = `${this.#path}.damaged`;
      renameSync(this.#path, aside);
      logger.error(
        { fault: String(thrown), aside },
        'the state file of the Docker plugin is damaged',
      );
      return new PluginState();
    }
  }

  /** Throws if it fails: the engine must not get a successful reply then. */
  write(pluginState: PluginState): void {
    if (this.#file === undefined || this.#changesBytes > maxChangesBytes) {
      this.#writeWhole(pluginState);
      return;
    }
    const text = this.#journal.changes(pluginState);
    if (text !== '') this.#append(this.#file, text, this.#journal.hasChangedNetworks);
  }

  /** Writes the whole state, because agents of earlier releases cannot read appended changes. */
  close(pluginState: PluginState): void {
    try {
      if (this.#file !== undefined && this.#changesBytes > 0) this.#writeWhole(pluginState);
    } catch {
      // The file already contains the same state, so a full disk must not keep the agent from stopping.
    }
    this.#closeFile();
  }

  #closeFile(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #writeWhole(pluginState: PluginState): void {
    this.#closeFile();
    mkdirSync(dirname(this.#path), { recursive: true });
    const fresh = `${this.#path}.new`;
    const file = openSync(fresh, 'w', 0o600);
    this.#file = file;
    this.#append(file, this.#journal.whole(pluginState), true);
    try {
      renameSync(fresh, this.#path);
    } catch (thrown) {
      this.#closeFile();
      throw thrown;
    }
    this.#changesBytes = 0;
  }

  #append(file: number, text: string, mustSync: boolean): void {
    const bytes = Buffer.from(text);
    this.#changesBytes += bytes.length;
    let written = 0;
    try {
      while (written < bytes.length) written += writeSync(file, bytes, written);
      if (mustSync) fdatasyncSync(file);
    } catch (thrown) {
      // The last line is incomplete, so nothing may be appended to it.
      this.#closeFile();
      throw thrown;
    }
  }
}
