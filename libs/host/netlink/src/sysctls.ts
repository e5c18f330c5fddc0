// Network settings below /proc/sys. They are those of the namespace of the thread that opens the file.

import { accessSync, constants, existsSync, writeFileSync } from 'node:fs';
import { succeeds } from '@skein/basics';
import { readOwnFile } from '@skein/machine';
import type { OpenNamespace } from './open-namespace';

/** Outside `inside`, the thread is in the host's namespace. */
export function atPlaceOf<T>(
  { isOfHostEnd }: { isOfHostEnd?: true },
  namespace: OpenNamespace,
  work: () => T,
): T {
  return isOfHostEnd ? work() : namespace.inside(work);
}

/** Undefined if the kernel lacks the setting, or does not let this process change it. */
function pathOf(name: string): string | undefined {
  // The name of a device may have any other character.
  if (!/^net(\/(?!\.\.?(\/|$))[^/\s]+)+$/.test(name))
    throw new Error(`'${name}' is not a network setting`);
  const path = `/proc/sys/${name}`;
  return succeeds(() => accessSync(path, constants.W_OK)) ? path : undefined;
}

export function readSysctl(name: string): string | undefined {
  const path = pathOf(name);
  return path && readOwnFile(path).trim();
}

export function writeSysctl(name: string, value: string, isRequired = false): void {
  const path = pathOf(name);
  // eslint-disable-next-line skein/one-file-writer -- a setting of the kernel
  if (path !== undefined) writeFileSync(path, value);
  else if (isRequired && existsSync(`/proc/sys/${name}`))
    throw new Error(`/proc/sys/${name} is read-only, as in a container without all privileges`);
  else if (isRequired) throw new Error(`The kernel lacks the setting ${name}`);
}
