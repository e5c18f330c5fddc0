// The files of the networks' and the tunnel's namespaces, in the same form as `ip netns` uses: one file for each namespace, which is mounted on it.

import { existsSync, mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { hostNetns, tunnelNetns } from '@skein/kernel';
import { check, inNamespace, inNewNamespace, ownNamespace, type Libc } from './libc';

export interface KernelSettings {
  /** The directory of namespace files: `/run/netns`. */
  readonly netnsDir: string;
  readonly netnsPrefix: string;
}

/**
 * What follows the prefix in the name of a rootless container's namespace: the user's id, and a
 * random part.
 */
export const userSandboxNames = 'user-[0-9]+-[0-9a-f]{12}';

const NSFS_MAGIC = 0x6e736673;
const MS_BIND = 0x1000;
const MNT_DETACH = 2;

export class NamespaceFiles {
  readonly #directory: string;
  readonly #pattern: RegExp;

  /** `names`: a pattern for what follows the prefix. */
  constructor(
    { netnsDir, netnsPrefix: prefix }: KernelSettings,
    names = `[0-9]{1,8}|${tunnelNetns('')}`,
  ) {
    if (!/^[a-z][a-z0-9-]{0,31}$/.test(prefix)) throw new Error(`'${prefix}' is not a prefix`);
    this.#directory = netnsDir;
    this.#pattern = new RegExp(`^${prefix}(${names})$`);
  }

  pathOf(name: string): string {
    if (!this.#pattern.test(name)) throw new Error(`'${name}' is not the namespace of a network`);
    return join(this.#directory, name);
  }

  /** Also for the host's namespace and for sandboxes. */
  pathOfAny(netns: string): string {
    if (netns === hostNetns) return ownNamespace;
    return netns.startsWith('/') ? netns : this.pathOf(netns);
  }

  /** Includes namespaces of which only the file is left. */
  names(): string[] {
    if (!existsSync(this.#directory)) return [];
    return readdirSync(this.#directory).filter((name) => this.#pattern.test(name));
  }

  /** Mounts a new namespace, or the one that is open as `existing`. */
  create(libc: Libc, name: string, existing?: number): void {
    const path = this.pathOf(name);
    if (isNamespace(path)) return;
    mkdirSync(this.#directory, { recursive: true });
    // eslint-disable-next-line skein/one-file-writer -- a mount point
    writeFileSync(path, '', { flag: 'a' });
    const mount = (): number =>
      check(libc, 'mount', libc.mount(ownNamespace, path, 'none', MS_BIND, null));
    if (existing === undefined) inNewNamespace(libc, mount);
    else inNamespace(libc, existing, mount);
  }

  remove(libc: Libc, name: string): void {
    const path = this.pathOf(name);
    if (isNamespace(path)) check(libc, 'umount', libc.umount2(path, MNT_DETACH));
    rmSync(path, { force: true });
  }
}

/** False also for the empty file that stays when a namespace is unmounted. */
export function isNamespace(path: string): boolean {
  return tryOr(() => statfsSync(path).type === NSFS_MAGIC, false);
}
