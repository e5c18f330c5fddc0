// Lets a privileged container use folders of its host. Docker's own mounts cannot do that: it
// shares no mount with a host whose root is private, as on Alpine and Unraid.

import { closeSync, mkdirSync, readdirSync, rmdirSync } from 'node:fs';
import { succeeds } from '@skein/basics';
import { check, withFile, type Libc } from './libc';

// From the Linux headers.
const CLONE_FS = 0x200;
const CLONE_NEWNS = 0x2_0000;
const MS = { BIND: 0x1000, REC: 0x4000, SLAVE: 0x8_0000, SHARED: 0x10_0000 };
const MNT_DETACH = 2;
const AT_FDCWD = -100;
const AT_RECURSIVE = 0x8000;
const OPEN_TREE_CLONE = 1;
const MOVE_MOUNT_F_EMPTY_PATH = 4;

export class HostMounts {
  constructor(private readonly libc: Libc) {
    // A thread can change its mount namespace only if it has a root folder of its own.
    check(libc, 'unshare', libc.unshare(CLONE_FS));
  }

  /** Shows the host's folder at the same path. Mounts that are made below it here stay here. */
  follow(path: string): void {
    this.#attach(path);
    check(this.libc, 'mount', this.#mount(path, MS.SLAVE | MS.REC));
  }

  /** Like `follow`, but mounts below it are the host's too, and outlive the container. */
  share(path: string): void {
    this.#onHost(() => {
      mkdirSync(path, { recursive: true });
      if (this.#mount(path, MS.SHARED | MS.REC) === 0) return;
      // As in `ip netns add`: only a mount can be shared.
      check(this.libc, 'mount', this.#mount(path, MS.BIND | MS.REC));
      check(this.libc, 'mount', this.#mount(path, MS.SHARED | MS.REC));
    });
    this.#attach(path);
  }

  /** Undoes `share`, unless another program uses the folder. */
  removeIfEmpty(path: string): void {
    this.#onHost(() =>
      succeeds(() => {
        if (readdirSync(path).length > 0) return;
        this.libc.umount2(path, MNT_DETACH);
        rmdirSync(path);
      }),
    );
  }

  #mount(path: string, flags: number): number {
    return this.libc.mount(path, path, 'none', flags, null);
  }

  #attach(path: string): void {
    const { libc } = this;
    const copy = this.#onHost(() =>
      check(libc, 'open_tree', libc.openTree(AT_FDCWD, path, OPEN_TREE_CLONE | AT_RECURSIVE)),
    );
    try {
      mkdirSync(path, { recursive: true });
      check(libc, 'move_mount', libc.moveMount(copy, '', AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH));
    } finally {
      closeSync(copy);
    }
  }

  /** `work` must be synchronous. */
  #onHost<Result>(work: () => Result): Result {
    const { libc } = this;
    const enter = (namespace: number) => check(libc, 'setns', libc.setns(namespace, CLONE_NEWNS));
    return withFile('/proc/thread-self/ns/mnt', (own) => {
      withFile('/proc/1/ns/mnt', enter);
      try {
        return work();
      } finally {
        enter(own);
      }
    });
  }
}
