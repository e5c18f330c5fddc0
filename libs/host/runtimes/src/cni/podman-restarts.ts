// Starts Podman's containers with a restart policy that got no interface because the cluster was away, as after a power cut.
// `podman-restart.service` tries only once.

import { existsSync } from 'node:fs';
import { elapsed, type Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';
import { Client } from 'undici';
import * as z from 'zod';

export interface PodmanRestartsOptions {
  readonly podmanSocket?: string | undefined;
  readonly isClusterUp: () => boolean;
  readonly time: Time;
  readonly logger: Logger;
}

const containerSchema = z.object({
  Name: z.string(),
  State: z.object({ Status: z.string() }),
  HostConfig: z.object({ RestartPolicy: z.object({ Name: z.string() }) }),
});
const restartPolicies = ['always', 'unless-stopped'];
const idleStates = ['configured', 'created', 'exited', 'stopped'];
const retryMs = 5_000;

export class PodmanRestarts {
  readonly #options: PodmanRestartsOptions;
  /** Ids of containers. */
  readonly #waiting = new Set<string>();
  #isStopped = false;

  constructor(options: PodmanRestartsOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** To be called when an attach has failed for a reason that passes. If the start fails for that reason again, it is called again. */
  async failed(containerId: string): Promise<void> {
    const { podmanSocket, isClusterUp, time, logger } = this.#options;
    if (podmanSocket === undefined || this.#waiting.has(containerId)) return;
    this.#waiting.add(containerId);
    do await elapsed(time, retryMs);
    while (!this.#isStopped && !isClusterUp());
    this.#waiting.delete(containerId);
    if (this.#isStopped || !existsSync(podmanSocket)) return;
    const client = new Client('http://podman', { socketPath: podmanSocket });
    try {
      await this.#start(client, containerId);
    } catch (thrown) {
      logger.warn({ container: containerId, fault: String(thrown) }, 'failed to start a container');
    } finally {
      await client.destroy();
    }
  }

  async #start(client: Client, containerId: string): Promise<void> {
    const found = await call(client, 'GET', `${containerId}/json`);
    if (found === undefined) return;
    const { Name: container, State, HostConfig } = containerSchema.parse(JSON.parse(found));
    if (!restartPolicies.includes(HostConfig.RestartPolicy.Name)) return;
    if (!idleStates.includes(State.Status)) return;
    await call(client, 'POST', `${containerId}/start`);
    this.#options.logger.info({ container }, 'started a container that had waited for the cluster');
  }
}

/** Undefined if the container has been removed, or is of another runtime. */
async function call(client: Client, method: string, rest: string): Promise<string | undefined> {
  const path = `/v4.0.0/libpod/containers/${rest}`;
  const { statusCode, body } = await client.request({ method, path });
  const text = await body.text();
  if (statusCode === 404) return undefined;
  if (statusCode >= 400) throw new Error(`Podman answered ${statusCode}: ${text.slice(0, 500)}`);
  return text;
}
