// Takes the parts of a host through their life: they open, start, join the cluster and stop.

import type { Messenger } from '@skein/messaging';
import type { HostPart } from './host-part';

export class HostAgent {
  /** Resolves when all that needs no manager has started. */
  started: Promise<void> = Promise.resolve();
  #stopped: Promise<void> | undefined;

  constructor(readonly parts: readonly HostPart[]) {}

  /** From here on, the runtimes' calls are accepted. */
  async open(): Promise<void> {
    await Promise.all(this.parts.map(async (part) => part.beforeRuntimesStart?.()));
  }

  /** Starts all that needs no manager, while NATS is being connected. */
  start(): void {
    this.started = this.#start();
  }

  async join(messenger: Messenger): Promise<void> {
    await this.started;
    for (const part of this.parts) await part.natsConnected?.(messenger);
  }

  /** Later calls only wait for the first. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #start(): Promise<void> {
    for (const part of this.parts) await part.start?.();
  }

  async #stop(): Promise<void> {
    await this.started;
    for (const part of this.parts.toReversed()) await part.stop?.();
  }
}
