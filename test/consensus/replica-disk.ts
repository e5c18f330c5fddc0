// A separate disk for a replica: a small ext4 image on a loop device, mounted in a namespace that only the replica's process uses. It can
// be frozen, like a stalled disk, or filled. The mount ends with the process.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const privateMounts = ['unshare', '-m', '--propagation', 'private'];
const mountThenRun = 'mount -o loop "$0" "$1" && shift && exec "$@"';

export class ReplicaDisk {
  private constructor(
    private readonly image: string,
    readonly mountPoint: string,
  ) {}

  static async create(folder: string, sizeMiB: number): Promise<ReplicaDisk> {
    mkdirSync(join(folder, 'mount'), { recursive: true });
    const image = join(folder, 'disk.img');
    await run('truncate', ['-s', `${sizeMiB}M`, image]);
    await run('mkfs.ext4', ['-q', '-m', '0', '-O', '^has_journal', image]);
    return new ReplicaDisk(image, join(folder, 'mount'));
  }

  /** Command prefix that starts a program with this disk mounted. */
  get wrapper(): string[] {
    return [...privateMounts, 'sh', '-c', mountThenRun, this.image, this.mountPoint];
  }

  /** Blocks all writes, like a stalled disk, until the returned function is called or this process ends. */
  async freeze(pid: number): Promise<() => Promise<void>> {
    const script = `trap "" INT TERM HUP; fsfreeze -f "$0" || exit; echo frozen; read -r _; fsfreeze -u "$0"`;
    const args = ['-t', String(pid), '-m', 'sh', '-c', script, this.mountPoint];
    const child = spawn('nsenter', args, { detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
    await new Promise<void>((resolve, reject) => {
      child.stdout.once('data', () => resolve());
      child.once('exit', (code) => reject(new Error(`the disk could not be frozen: ${code}`)));
    });
    return async () => {
      child.stdin.end();
      await once(child, 'exit');
    };
  }

  /** Fills the disk except for this many KiB, while the process `pid` uses it. */
  async fill(pid: number, freeKiB: number): Promise<void> {
    const script = `free=$(df --output=avail -k "$0" | tail -1); head -c $(((free - ${freeKiB}) * 1024)) /dev/zero > "$0/ballast"; sync -f "$0"`;
    await run('nsenter', ['-t', String(pid), '-m', 'sh', '-c', script, this.mountPoint]);
  }

  /** Runs a shell command with the disk mounted at `$0`, while no replica uses it. */
  async inside(command: string): Promise<string> {
    const args = [...this.wrapper.slice(1), 'sh', '-c', command, this.mountPoint];
    const { stdout } = await run(this.wrapper[0] ?? '', args);
    return stdout;
  }
}

/** Why this machine can't provide such disks; null if it can. */
export async function whyNoDisks(): Promise<string | null> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-disk-'));
  try {
    const disk = await ReplicaDisk.create(folder, 4);
    await disk.inside('fsfreeze -f "$0" && fsfreeze -u "$0"');
    return null;
  } catch (thrown) {
    return `no loop device, mount or fsfreeze here: ${(thrown as Error).message.trim().split('\n').at(-1)}`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
