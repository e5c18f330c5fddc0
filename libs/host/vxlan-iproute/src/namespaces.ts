// The files of the networks' namespaces, in the same form as `ip netns` uses: one file for each namespace, which is
// mounted on it.

import { mkdirSync, readdirSync, statfsSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { interfaceGroup } from './lines';
import { runCommand } from './run-command';
import { vxlanName } from '@skein/vxlan';

/** `statfs` type of a mounted namespace (NSFS_MAGIC of linux/magic.h). */
const namespaceFileSystem = 0x6e736673;

export interface ListedNamespace {
  readonly name: string;
  /** False if only the file is left. */
  readonly isMounted: boolean;
}

export class Namespaces {
  readonly #directory: string;
  readonly #pattern: RegExp;

  constructor({ directory, prefix }: { directory: string; prefix: string }) {
    if (!/^[a-z][a-z0-9-]{0,31}$/.test(prefix)) throw new Error(`'${prefix}' is no prefix`);
    this.#directory = directory;
    this.#pattern = new RegExp(`^${prefix}[0-9]{1,8}$`);
  }

  pathOf(name: string): string {
    if (!this.#pattern.test(name)) throw new Error(`'${name}' is no namespace of a network`);
    return join(this.#directory, name);
  }

  /** The existing namespaces, including those of which only the file is left. */
  list(): ListedNamespace[] {
    return entriesOf(this.#directory)
      .filter((name) => this.#pattern.test(name))
      .map((name) => ({ name, isMounted: isNamespace(join(this.#directory, name)) }));
  }

  /** Creates the file on which a namespace can be mounted. */
  prepare(name: string): string {
    const path = this.pathOf(name);
    mkdirSync(this.#directory, { recursive: true });
    writeFileSync(path, '', { flag: 'a' });
    return path;
  }

  /** Deletes the devices first: the kernel deletes them only after a delay, and their VNI is in use until then. */
  async remove(name: string): Promise<void> {
    const path = this.pathOf(name);
    const input = `link del dev ${vxlanName}\nlink del group ${interfaceGroup}\n`;
    if (isNamespace(path)) {
      await runCommand(['nsenter', `--net=${path}`, '--', 'ip', '-force', '-batch', '-'], input);
      await runCommand(['umount', '-l', '--', path], '');
    }
    try {
      unlinkSync(path);
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT') throw thrown;
    }
  }
}

/** False also for the empty file that stays when a namespace is unmounted. */
export function isNamespace(path: string): boolean {
  try {
    return statfsSync(path).type === namespaceFileSystem;
  } catch {
    return false;
  }
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
