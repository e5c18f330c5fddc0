// What all benchmarks share.

import { SkeinError } from '@skein/contracts';
import type { Place, Places } from '@skein/harness';
import { findProgram } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { describeMachine, type Machine } from './machine';

export interface BenchRun {
  readonly home: string;
  readonly path: string;
  /** Folder for CPU profiles of the processes. */
  readonly profileDir?: string | undefined;
  readonly progress: (text: string) => void;
}

export function machineOf({ home, path }: BenchRun, etcd: string | null = null): Machine {
  const natsServer = findProgram('nats-server', home, path);
  return describeMachine({ folder: home, natsServer, etcd });
}

export function demandRoot(bench: string): void {
  if (process.getuid?.() === 0) return;
  throw new SkeinError('unavailable', `bench ${bench} needs root to create its network devices`);
}

/** `eventually`, with an error for users. Its pauses vary, so don't measure its time. */
export async function waitFor(what: string, look: () => unknown, limitMs = 60_000): Promise<void> {
  await eventually(look, limitMs).catch((cause: unknown) => {
    throw new SkeinError('unavailable', `Timed out waiting for ${what}: ${String(cause)}`);
  });
}

/** Runs with a signal that SIGINT, SIGTERM and SIGHUP abort; `run` must then clean up and end. */
export async function interruptible<Result>(
  run: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const stop = (signal: NodeJS.Signals): void =>
    controller.abort(new SkeinError('unavailable', `interrupted by ${signal}`));
  for (const signal of signals) process.on(signal, stop);
  try {
    return await run(controller.signal);
  } finally {
    for (const signal of signals) process.off(signal, stop);
  }
}

/** Resolves when the server answers the client; some overlays need some time. */
export function answered(
  places: Places,
  { client, address }: { readonly client: Place; readonly address: string },
): Promise<void> {
  const ping = ['ping', '-n', '-c', '1', '-W', '1', address];
  return waitFor(`an answer of ${address}`, () => places.run(client, ping));
}
