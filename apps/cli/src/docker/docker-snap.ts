// Docker from snap has another unit and another daemon.json than Skein expects.

import { textOf } from '@skein/problems';

/** Returns a warning if the `DockerRootDir` that an engine reports is that of the snap. */
export function snapWarning(rootDir: string | undefined): string | undefined {
  return rootDir?.startsWith('/var/snap/') ? textOf('runtime_not_connected.snap', {}) : undefined;
}
