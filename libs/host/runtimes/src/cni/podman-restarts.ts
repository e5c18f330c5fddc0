// Starts Podman's containers with a restart policy that got no interface because the cluster was away, and those that depend on them, such
// as the containers of a pod. `podman-restart.service` tries only once. Older releases of Podman do not keep the error with the container,
// so the agent keeps an empty file for each container that waits.

import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { elapsed } from '@skein/basics';
import { writeMarker } from '@skein/machine';
import * as z from 'zod';
import type { Needs } from '../needs';
import type { SocketClient } from '../socket-client';
import { callPodman, getFromPodman, podmanClient } from './podman-api';
import type { RefusedStarts } from '../refused-starts';
import type { DownContainer } from '../runtime-plugin';

export interface PodmanRestartsOptions extends Needs<'time' | 'logger'> {
  readonly podmanSocket?: string | undefined;
  readonly stateDir: string;
  readonly refused: Pick<RefusedStarts, 'noteRefusal' | 'obstacleOf' | 'keepOnly' | 'started'>;
  readonly isClusterUp: () => boolean;
  readonly isDrained: () => boolean;
}

const listSchema = z.array(
  z.object({ Id: z.string(), State: z.string(), PodName: z.string().optional() }),
);
const containerSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  /** The containers whose namespaces it shares. In a pod, that is the infra container. */
  Dependencies: z.array(z.string()).nullish(),
  State: z.object({ StoppedByUser: z.boolean().default(false), StartedAt: z.string() }),
  HostConfig: z.object({ RestartPolicy: z.object({ Name: z.string() }) }),
});
type Container = z.output<typeof containerSchema> & { readonly pod: string | undefined };

/** Other runtimes may have ids of any other form. */
const podmanId = /^[0-9a-f]{64}$/;
const idleStates = ['configured', 'created', 'exited', 'initialized', 'stopped'];
const retryMs = 5_000;
/** Podman answers only when the container has started. */
const startTimeoutMs = 300_000;
/** For containers that are only named. Each call starts Podman's service. */
const calmRounds = 12;

export class PodmanRestarts {
  down: readonly DownContainer[] = [];
  readonly #folder: string;
  /** Ids of the containers that were refused. */
  readonly #waiting: Set<string>;
  /** The errors of starts that have failed for another reason, by the container's id. */
  readonly #errors = new Map<string, string>();
  #roundsToSkip = 0;
  #retrying: Promise<void> | undefined;
  #isStopped = false;

  /** Continues with the containers that waited when an earlier agent ended. */
  constructor(private readonly options: PodmanRestartsOptions) {
    this.#folder = join(options.stateDir, 'podman-waiting');
    this.#waiting = new Set(existsSync(this.#folder) ? readdirSync(this.#folder) : []);
    if (this.#waiting.size > 0) this.#retrying = this.#retry();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * To be called when an attach has failed for a reason that passes. If the start fails for that reason again, it is called again. Resolves
   * when no container waits any more.
   */
  async failed(containerId: string): Promise<void> {
    const { podmanSocket, logger } = this.options;
    if (podmanSocket === undefined || !existsSync(podmanSocket) || !podmanId.test(containerId))
      return;
    this.options.refused.noteRefusal();
    this.#roundsToSkip = 0;
    this.#errors.delete(containerId);
    this.#waiting.add(containerId);
    try {
      mkdirSync(this.#folder, { recursive: true });
      writeMarker(join(this.#folder, containerId));
    } catch (thrown) {
      const facts = { container: containerId, fault: String(thrown) };
      logger.failed('save that a container waits for the cluster', facts);
    }
    await (this.#retrying ??= this.#retry());
  }

  async #retry(): Promise<void> {
    const { podmanSocket, isClusterUp, time, logger } = this.options;
    do {
      await elapsed(time, retryMs);
      if (this.#isStopped || podmanSocket === undefined) return;
      this.#roundsToSkip -= 1;
      if (this.#roundsToSkip > 0 || !isClusterUp() || !existsSync(podmanSocket)) continue;
      const client = podmanClient(podmanSocket, { timeoutMs: startTimeoutMs });
      try {
        await this.#startWaiting(client);
      } catch (thrown) {
        logger.failed("list Podman's containers", { fault: String(thrown) });
      } finally {
        client.close();
      }
    } while (this.#waiting.size > 0);
    this.#retrying = undefined;
  }

  async #startWaiting(client: SocketClient): Promise<void> {
    const { refused: starts, isDrained, logger } = this.options;
    const refused = [...this.#waiting];
    const idle = await idleContainers(client);
    const due = new Set<Container>();
    const down: DownContainer[] = [];
    // This comes before the starts, because one that is refused again adds its container again.
    for (const id of refused) this.#waiting.delete(id);
    for (const { Id, Name, pod, State } of idle.filter((each) => refused.includes(each.Id))) {
      const reason =
        this.#errors.get(Id) ?? starts.obstacleOf(Id, pod || Name, Date.parse(State.StartedAt) > 0);
      for (const container of idle.filter((each) => waitsFor(each, Id))) {
        const { Name: name } = container;
        if (reason === undefined && !isDrained()) due.add(container);
        else {
          down.push(reason ? { name, state: 'left', reason } : { name, state: 'waiting' });
          this.#waiting.add(Id);
        }
      }
    }
    const isCalm = due.size === 0 && down.every(({ state }) => state === 'left');
    if (isCalm && [...this.#waiting].every((id) => refused.includes(id)))
      this.#roundsToSkip = calmRounds;
    for (const { Id, Name: container, Dependencies } of due) {
      try {
        // Podman first starts the containers that this one depends on.
        await callPodman(client, `containers/${Id}/start`, { method: 'POST', mayBeGone: true });
        starts.started(container);
      } catch (thrown) {
        logger.failed('start a container', { container, fault: String(thrown) });
        down.push({ name: container, state: 'failed', reason: String(thrown) });
        if ([Id, ...(Dependencies ?? [])].some((id) => this.#waiting.has(id))) continue;
        this.#errors.set(Id, String(thrown));
        this.#waiting.add(Id);
      }
    }
    this.down = down;
    starts.keepOnly([...this.#waiting]);
    for (const id of refused.filter((each) => !this.#waiting.has(each)))
      rmSync(join(this.#folder, id), { force: true });
  }
}

function waitsFor(container: Container, refusedId: string): boolean {
  const { Id, Dependencies, State, HostConfig } = container;
  const policy = HostConfig.RestartPolicy.Name;
  if (!['always', 'unless-stopped'].includes(policy)) return false;
  // A shutdown also marks the containers with `always` as stopped by a user.
  if (policy === 'unless-stopped' && State.StoppedByUser) return false;
  return [Id, ...(Dependencies ?? [])].includes(refusedId);
}

async function idleContainers(client: SocketClient): Promise<Container[]> {
  const listed = listSchema.parse(await getFromPodman(client, 'containers/json?all=true'));
  const containers: Container[] = [];
  for (const { Id, PodName: pod } of listed.filter(({ State }) => idleStates.includes(State))) {
    const found = await callPodman(client, `containers/${Id}/json`, { mayBeGone: true });
    if (found !== '') containers.push({ ...containerSchema.parse(JSON.parse(found)), pod });
  }
  return containers;
}
