// The port at which this host gossips: that of its settings, unless it has left that one to Docker
// Swarm. It stays at the new port, because an operator may have opened it in the firewalls.

import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { gossipPorts, movedGossipName } from '@skein/contracts';
import { listensAt, readOwnFile, replaceFile, type PortHolder } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { fault, type Fault } from '@skein/problems';
import { swarmGossipPort } from '@skein/runtimes';
import type { UnsavedFiles } from '../files/unsaved-files';

export interface GossipPortOptions {
  readonly vtep: string;
  readonly gossipPort: number;
  readonly stateDir: string;
  readonly swarm: { readonly needsPort: boolean };
  readonly holders: (port: number) => Promise<readonly PortHolder[]>;
  readonly unsaved: Pick<UnsavedFiles, 'save'>;
  readonly onChange: () => void;
  readonly logger: Pick<Logger, 'warn'>;
}

/** Swarm opens its port a moment after it has started, so the first check may be too early. */
const checksForSwarm = 2;

export class GossipPort {
  current: number;
  /** Gossip could not open the port. */
  isLost = false;
  /**
   * The checks in a row at which a swarm has lacked its port. Undefined: not this agent's fault.
   */
  #swarmChecks: number | undefined;

  constructor(private readonly options: GossipPortOptions) {
    const isOfSwarm = options.gossipPort === swarmGossipPort;
    this.current = (isOfSwarm ? this.#saved() : undefined) ?? options.gossipPort;
    if (this.current === swarmGossipPort) this.#swarmChecks = 0;
  }

  get isWantedBySwarm(): boolean {
    return this.current === swarmGossipPort && this.options.swarm.needsPort;
  }

  get faults(): Fault[] {
    if ((this.#swarmChecks ?? 0) < checksForSwarm) return [];
    return [fault('swarm_port_missed', { port: swarmGossipPort })];
  }

  /** Takes the first free port. If all are taken, gossip loses the first. */
  async leaveToSwarm(): Promise<void> {
    const { unsaved, logger, onChange } = this.options;
    const others = gossipPorts.filter((port) => port !== swarmGossipPort);
    const holders = await Promise.all(others.map((port) => this.#holders(port)));
    const port = others.find((_, at) => holders[at]?.length === 0) ?? others[0]!;
    this.current = port;
    this.#swarmChecks = 0;
    unsaved.save('its port for gossip', () => replaceFile(this.#path, `${port}\n`));
    logger.warn({ port }, 'gossip has left its port to Docker Swarm: open the new one');
    onChange();
  }

  /** To be called regularly. Never rejects. */
  async checkSwarm(): Promise<void> {
    if (this.#swarmChecks === undefined) return;
    const isMissing =
      this.options.swarm.needsPort &&
      (await this.#holders(swarmGossipPort)).every(({ pid }) => pid === process.pid);
    if (isMissing) this.#swarmChecks = (this.#swarmChecks ?? 0) + 1;
    else this.#swarmChecks = this.current === swarmGossipPort ? 0 : undefined;
  }

  async #holders(port: number): Promise<PortHolder[]> {
    const holders = await this.options.holders(port).catch(() => []);
    return holders.filter((holder) => listensAt(holder, this.options.vtep));
  }

  get #path(): string {
    return join(this.options.stateDir, movedGossipName);
  }

  #saved(): number | undefined {
    const path = this.#path;
    const saved = tryOr(() => Number(readOwnFile(path)), undefined);
    return gossipPorts.find((port) => port === saved);
  }
}
