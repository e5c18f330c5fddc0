// The file that keeps the plugin's state when the agent restarts. Changes are appended. From time to time, the whole state is written to
// a new file that replaces the old one, which is much more expensive. What it says about networks is synced, since the engine needs
// that after a power cut, when no manager may answer (P12).

import { dirname, join } from 'node:path';
import { ensureFolder, Journal, moveFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { PluginState, PluginStateJournal, readPluginState } from './plugin-core';

const compactAfterBytes = 256 * 1_024;

export class PluginStateFile {
  readonly #file: Journal;
  readonly #journal = new PluginStateJournal();

  constructor(stateDir: string) {
    this.#file = new Journal(join(stateDir, 'docker-door.json'), { compactAfterBytes });
  }

  /** Renames an unreadable file. Its content is then restored from the lists of the engine and the registry. */
  read(logger: Logger): PluginState {
    const text = this.#file.read();
    if (text === undefined) return new PluginState();
    try {
      return readPluginState(text);
    } catch (thrown) {
      const aside = `${this.#file.path}.damaged`;
      moveFile(this.#file.path, aside);
      logger.error(
        { fault: String(thrown), aside },
        'the state file of the Docker plugin is damaged',
      );
      return new PluginState();
    }
  }

  /** Throws if it fails: the engine must not get a successful reply then. */
  write(pluginState: PluginState): void {
    const text = this.#journal.changes(pluginState);
    const mustSync = this.#journal.hasChangedNetworks;
    if (this.#file.append(text, { mustSync })) return;
    ensureFolder(dirname(this.#file.path));
    this.#file.replace(this.#journal.whole(pluginState));
  }

  close(): void {
    this.#file.close();
  }
}
