// P12 on one host: a container that the host has run starts again without a manager, and gets its
// addresses. A container that stays down for any reason is named in the host's faults.

import { addressesOf, type Container } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { CheckedWorld } from './checked-world';
import { Deadlines } from './deadlines';

/** The agent has this long to learn the name of a running container, and to sync it. */
const savedWithinMs = 1_000;
/** The plugin looks for failed starts every 2 s. */
const retriedWithinMs = 3_000;
/** An agent that has booted waits 10 s for a manager, if NATS answers. */
const readyWithinMs = 11_000;

/** Whether the agent has a share, and can ask its engine. */
export function isReady({ agent, engine }: DockerHost): boolean {
  return (
    agent?.endpoints.side.isShareKnown() === true &&
    !agent.endpoints.cluster.isHostStopping &&
    engine.state === 'up'
  );
}

export class KeepsRunning {
  readonly counts = { resumed: 0, fromSavedState: 0 };
  /** The containers that their hosts have run, with the addresses that nobody has taken away. */
  private readonly owed = new Map<Container, string>();
  /** Since when the agent has been able to inspect each running container. */
  private visibleSinceMs = new Map<Container['run'], number>();
  /** Hosts on which containers may have exchanged their addresses after a guess. */
  private readonly mayHaveSwapped = new Set<DockerHost>();
  private readonly deadlines: Deadlines;

  constructor(private readonly world: CheckedWorld) {
    this.deadlines = new Deadlines(world);
  }

  /** An operator has taken the addresses of this host's containers, or the disk has lost them. */
  excuse({ engine }: DockerHost): void {
    for (const container of engine.containers) this.owed.delete(container);
  }

  /**
   * Docker 26 does not say which of two containers asks. If a new one gets the addresses of the
   * other, the other needs a manager instead. The manual states this limit. Without a manager, the
   * plugin must undo such a guess, unless the engine answers no more.
   */
  guessed({ agent, engine }: DockerHost, container: Container): void {
    const mayStand = agent?.endpoints.cluster.hasManager === true || engine.state === 'stopping';
    if (this.owed.has(container) || !mayStand) return;
    const addresses = addressesOf(container.endpoint).join();
    for (const [other, had] of this.owed) if (had === addresses) this.owed.delete(other);
  }

  started(
    host: DockerHost,
    container: Container,
    { isAmbiguous, hasHadPush }: { isAmbiguous: boolean; hasHadPush: boolean },
  ): void {
    const { name, address: fixed } = container.spec;
    const before = this.owed.get(container);
    const addresses = addressesOf(container.run).join();
    if (isAmbiguous) this.mayHaveSwapped.add(host);
    if (isAmbiguous) this.guessed(host, container);
    if (before === undefined) return;
    this.counts.resumed += 1;
    if (!hasHadPush) this.counts.fromSavedState += 1;
    this.owed.set(container, addresses);
    if (addresses !== before && (fixed !== undefined || !this.mayHaveSwapped.has(host)))
      this.world.violations.report(
        'P12',
        `${name} on ${host.id} had ${before}, and starts with ${addresses}`,
      );
  }

  failed(host: DockerHost, container: Container): void {
    const { spec, error } = container;
    // A start that has failed for lack of an agent must be repeated, which `look` checks.
    if (!this.owed.has(container) || /skein\.sock|empty body|host_draining/.test(error)) return;
    // The checker of P16 judges where the service of a project may start.
    if (spec.project !== undefined && error.includes('service_elsewhere'))
      return void this.owed.delete(container);
    this.world.violations.report(
      'P12',
      `${spec.name} has run on ${host.id}, and is refused: ${error}`,
    );
  }

  /**
   * At a boot, Docker 26 may start a container that the host has not saved, at another's address.
   */
  turnedOff(host: DockerHost): void {
    const { containers, options } = host.engine;
    const hasUnsaved = containers.some(
      (container) => container.isWanted && !this.owed.has(container),
    );
    if (options.version < 29 && hasUnsaved) this.excuse(host);
  }

  look(mayBeDrained: (host: DockerHost) => boolean): void {
    const { informed, nowMs } = this.world;
    const visibleBefore = this.visibleSinceMs;
    this.visibleSinceMs = new Map();
    this.deadlines.beginLook();
    for (const host of informed.values()) {
      const { id, agent, engine, place } = host;
      const hasSaved = engine.containers.some((container) => this.owed.has(container));
      if (hasSaved && agent?.endpoints.side.isShareKnown() === false)
        this.deadlines.wrong('P12', readyWithinMs, `agent ${place.life} of ${id} has no share`);
      if (!isReady(host)) continue;
      for (const container of engine.containers) {
        const { run, error } = container;
        if (error !== '' && engine.isIdle) this.checkDown(host, container, mayBeDrained(host));
        if (run === undefined || container.spec.isJob) continue;
        const sinceMs = visibleBefore.get(run) ?? nowMs();
        this.visibleSinceMs.set(run, sinceMs);
        if (
          nowMs() - sinceMs >= savedWithinMs &&
          host.names.at(addressesOf(run)[0])?.sandbox?.netns === run.sandbox
        )
          this.owed.set(container, addressesOf(run).join());
      }
    }
  }

  private checkDown(
    { id, runtimes }: DockerHost,
    container: Container,
    mayBeDrained: boolean,
  ): void {
    const { spec, error, isWanted } = container;
    if (!isWanted) return;
    const down = `${spec.name} on ${id} stays down (${error})`;
    if (this.owed.has(container) && !mayBeDrained && !error.includes('host_draining'))
      this.deadlines.wrong('P12', retriedWithinMs, down);
    const named = new RegExp(`\\b${spec.name}\\b| and \\d+ more`);
    if (!runtimes.problems().some(({ message }) => named.test(message)))
      this.deadlines.wrong('P7', retriedWithinMs, `${down}, and no fault names it`);
  }
}
