// Loaded into a service with `node --import`. Appends each long turn of the event loop to the file in BENCH_PAUSES, as a line of
// `[time of day, CPU ms, wall ms]`. The CPU time is the main thread's, so other load on the machine does not count. Both times are taken
// between two ticks of a timer, so they can be too long by one interval.
import { appendFileSync, openSync, readSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const intervalMs = 10;

if (isMainThread) {
  const file = openSync('/proc/thread-self/schedstat', 'r');
  const buffer = Buffer.alloc(64);
  const read = () => {
    const text = buffer.toString('latin1', 0, readSync(file, buffer, 0, buffer.length, 0));
    return { cpuMs: Number.parseInt(text) / 1e6, wallMs: performance.now() };
  };
  let before = read();
  setInterval(() => {
    const now = read();
    const [cpuMs, wallMs] = [now.cpuMs - before.cpuMs, now.wallMs - before.wallMs];
    before = now;
    if (cpuMs < intervalMs && wallMs < 2 * intervalMs) return;
    appendFileSync(process.env.BENCH_PAUSES, `${JSON.stringify([Date.now(), cpuMs, wallMs])}\n`);
  }, intervalMs).unref();
}
