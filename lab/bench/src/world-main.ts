// The first process in the private namespaces of a benchmark: enables loopback, runs the measurements and sends the report to its
// parent. If the parent ends, this process stops everything and deletes the data.

import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { SkeinError } from '@skein/contracts';
import { StoreBench } from './bench-store';
import { HostsBench } from './hosts/bench-hosts';
import type { BenchSettings, WorldMessage } from './world';

export async function runWorld(ip: string, settings: BenchSettings): Promise<void> {
  execFileSync(ip, ['link', 'set', 'lo', 'up']);
  const progress = (text: string): void => void send({ type: 'progress', text });
  const bench =
    'sizes' in settings ? new HostsBench(settings, progress) : new StoreBench(settings, progress);
  process.on('disconnect', () => {
    void bench
      .stop()
      .catch(() => undefined)
      .then(() => rmSync(settings.dataDir, { recursive: true, force: true, maxRetries: 20 }))
      .finally(() => process.exit(1));
  });
  try {
    await send({ type: 'report', report: await bench.run() });
  } catch (thrown) {
    await bench.stop().catch(() => undefined);
    const error =
      thrown instanceof SkeinError ? thrown : new SkeinError('internal', String(thrown));
    await send({ type: 'failed', error: error.toBody() });
  }
  process.exit(0);
}

function send(message: WorldMessage): Promise<void> {
  return new Promise((resolve) => {
    if (!process.connected) resolve();
    else process.send?.(message, () => resolve());
  });
}
