// The file of the plugin's state. A power cut may lose the changes that were not synced.

import {
  PluginState,
  PluginStateJournal,
  readPluginState,
  type DockerPorts,
} from '@skein/runtimes';
import type { Random } from '../../random';

export class PluginDisk {
  text = '';
  private syncedLength = 0;

  /** For one run of the agent. */
  open(): DockerPorts['file'] {
    const journal = new PluginStateJournal();
    let isOpen = false;
    return {
      read: () => (this.text === '' ? new PluginState() : readPluginState(this.text)),
      write: (state) => {
        if (isOpen) this.text += journal.changes(state);
        else this.replace(journal.whole(state));
        if (journal.hasChangedNetworks) this.syncedLength = this.text.length;
        isOpen = true;
      },
      close: () => undefined,
    };
  }

  replace(text: string): void {
    this.text = text;
    this.syncedLength = text.length;
  }

  losePower(random: Random): void {
    if (random.chance(0.5)) return;
    this.replace(this.text.slice(0, random.between(this.syncedLength, this.text.length)));
  }
}
