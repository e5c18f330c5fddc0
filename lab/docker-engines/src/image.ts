// The image for test containers, made from programs of this machine since none can be pulled: busybox, and iperf3 if it is installed, with
// the libraries that they load.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import { copyProgram } from '@skein/machine';
import type { DockerClient } from './docker-client';

export const imageName = 'skein-box';

function findOnPath(program: string, path: string): string | undefined {
  const folders = `${path}:/usr/bin:/bin:/usr/sbin:/sbin`.split(':');
  return folders.map((folder) => join(folder, program)).find((each) => existsSync(each));
}

/** Copies a program of this machine into the folder. Call it before `makeRootFolder` links the name to busybox. Throws `unavailable`. */
export function addProgram(folder: string, name: string, path = process.env['PATH'] ?? ''): void {
  const program = name.startsWith('/') ? name : findOnPath(name, path);
  if (program === undefined) throw new SkeinError('unavailable', `${name} is not on PATH`);
  copyProgram(folder, program);
}

/** Creates a small root file system in the folder. Throws `unavailable` if busybox is not installed. */
export function makeRootFolder(folder: string, path = process.env['PATH'] ?? ''): void {
  const busybox = findOnPath('busybox', path);
  if (busybox === undefined) throw new SkeinError('unavailable', 'busybox is not on PATH');
  for (const each of ['bin', 'etc', 'tmp', 'root']) {
    mkdirSync(join(folder, each), { recursive: true });
  }
  copyProgram(folder, busybox);
  const applets = execFileSync(busybox, ['--list']).toString().trim().split('\n');
  for (const applet of applets) {
    const link = join(folder, 'bin', applet);
    if (!existsSync(link)) symlinkSync('busybox', link);
  }
  const iperf3 = findOnPath('iperf3', path);
  if (iperf3 !== undefined) copyProgram(folder, iperf3);
}

/** `extras`: a folder of this machine that the image gets too. */
export async function importImage(
  engines: readonly DockerClient[],
  path: string,
  extras?: string,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-image-'));
  try {
    makeRootFolder(folder, path);
    if (extras !== undefined) cpSync(extras, join(folder, extras), { recursive: true });
    await Promise.all(engines.map((engine) => engine.importFolder(folder, imageName)));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
