// The health file of a service, for container health checks: its modification time is updated while the process
// responds and NATS is connected. Checking a file is cheaper than starting a client each time.

import { rmSync } from 'node:fs';
import { writeMarker } from '@skein/machine';

/** Update interval. A file that is several intervals old means that the service is unhealthy. */
export const healthEveryMs = 2_000;

/** Updates the file until the returned function is called, which deletes it. Throws if the file can't be written. */
export function keepHealthFile(path: string, isWell: () => boolean): () => void {
  if (isWell()) writeMarker(path);
  const timer = setInterval(() => {
    if (!isWell()) return;
    try {
      writeMarker(path);
    } catch {
      // If the file can't be updated, its age shows that.
    }
  }, healthEveryMs);
  timer.unref();
  return () => {
    clearInterval(timer);
    rmSync(path, { force: true });
  };
}
