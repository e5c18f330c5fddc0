// All checkers of the simulation of outages, and which of them sees which event.

import { keys, type RevisionEvents } from '@skein/contracts';
import type { Change } from '@skein/kernel';
import { DataPlane } from '../../system/checkers/data-plane';
import { NeedToKnow } from '../../system/checkers/need-to-know';
import { NoClearFrames } from '../../system/checkers/no-clear-frames';
import { OneHolder } from '../../system/checkers/one-holder';
import { Policies } from '../../system/checkers/policies';
import type { HostObserver } from '../../system/host';
import { addressesOf, type ContainerSpec } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { EngineObserver } from '../docker/engine';
import type { CheckedWorld } from './checked-world';
import { KeepsNetwork } from './keeps-network';
import { KeepsRunning } from './keeps-running';
import { PeersFollow } from './peers-follow';
import { PushedShares } from './pushed-shares';

/** Changes of these objects can unplug a container. */
const unplugging: ReadonlySet<string> = new Set(['namespace', 'link', 'interface', 'port']);

export class OutageCheckers {
  readonly keepsRunning: KeepsRunning;
  readonly keepsNetwork: KeepsNetwork;
  readonly peersFollow: PeersFollow;
  readonly policies: Policies;
  private readonly pushed: PushedShares;
  private readonly oneHolder: OneHolder;
  private readonly dataPlane: DataPlane;
  private readonly noClearFrames: NoClearFrames;
  private readonly needToKnow: NeedToKnow;
  private readonly informed = new Map<string, DockerHost>();
  /** The informed hosts that have had a share since the last restore. */
  private readonly current = new Map<string, DockerHost>();
  private restoredAt = 0;
  private encryption = '';
  /** A restore has changed a network's encryption at once, which interrupts its traffic. */
  private skipsStages = false;
  private hasKernelChanged = false;
  /** By sandbox: returns the container while it runs there. */
  private readonly runs = new Map<string, () => ContainerSpec | undefined>();

  constructor(
    private readonly world: Omit<CheckedWorld, 'informed'>,
    private readonly record: (line: string) => void,
  ) {
    const { violations, committed } = world;
    const { informed, current, runs } = this;
    const checked = { ...world, informed };
    this.pushed = new PushedShares(checked);
    this.keepsRunning = new KeepsRunning(checked);
    this.keepsNetwork = new KeepsNetwork(checked);
    this.peersFollow = new PeersFollow(checked, this.pushed);
    this.oneHolder = new OneHolder(violations, committed, () => informed.values());
    this.noClearFrames = new NoClearFrames(violations, committed, this.current);
    this.needToKnow = new NeedToKnow(violations, committed);
    this.dataPlane = new DataPlane(
      violations,
      informed,
      (sandbox) => runs.get(sandbox)?.() !== undefined,
      () => false,
      // With a fixed MAC, the entries of a container's last run lead to its new run by chance. They
      // go when the store learns that the last run has ended. `PeersFollow` checks that gap.
      (from, to) => {
        const idOn = (host: string) => informed.get(host)?.names.at(to.addresses[0])?.id;
        const hasFixedMac = runs.get(to.sandbox)?.()?.mac !== undefined;
        return hasFixedMac && ![undefined, idOn(to.host)].includes(idOn(from.host));
      },
    );
    this.policies = new Policies(
      violations,
      committed,
      current,
      () => false,
      ({ sandbox }) => {
        const spec = runs.get(sandbox)?.();
        return spec && { ...spec, id: spec.name, labels: spec.labels ?? {} };
      },
    );
  }

  observerOf(id: string): HostObserver & EngineObserver {
    const { record, keepsRunning, pushed } = this;
    const host = (): DockerHost => this.world.hosts.get(id) as DockerHost;
    return {
      kernelChanged: (_, change) => this.kernelChanged(host(), change),
      pushed: (_, push) => {
        pushed.pushed(host(), push.revision);
        this.needToKnow.pushed(host(), push);
      },
      programmed: (_, { revision }, { programmed }) => {
        record(`${id} has programmed ${programmed}`);
        if (programmed !== revision) return;
        pushed.confirmed(host(), revision);
        this.informed.set(id, host());
        if (revision >= this.restoredAt) this.current.set(id, host());
      },
      repaired: () => undefined,
      askedToRelease: (_, endpointId) => {
        // Only a request that needs the address may take it from a container with a restart policy.
        const kept = this.world.committed.state.kept(endpointId);
        if (kept?.keptAs === undefined) keepsRunning.excuse(host());
      },
      guessed: (container) => keepsRunning.guessed(host(), container),
      started: (container, isAmbiguous) => {
        const { spec, run } = container;
        record(`${id} ${spec.name} runs as ${run?.id} with ${addressesOf(run)} ${run?.mac}`);
        this.runs.set(run?.sandbox ?? '', () => (container.run === run ? spec : undefined));
        keepsRunning.started(host(), container, {
          isAmbiguous,
          hasHadPush: pushed.hasHadPush(host()),
        });
        this.keepsNetwork.look(host());
      },
      failed: (container) => {
        record(`${id} ${container.spec.name} fails to start: ${container.error}`);
        keepsRunning.failed(host(), container);
      },
      changed: ({ spec }, action) => record(`${id} ${spec.name}: ${action}`),
    };
  }

  /** To be called before the host's kernel loses everything. */
  turnedOff(host: DockerHost): void {
    this.keepsRunning.turnedOff(host);
    this.dataPlane.harmed(host.id);
  }

  /** The host's saved state says something that the store has taken back. */
  misinformed(host: DockerHost): void {
    for (const hosts of [this.informed, this.current]) hosts.delete(host.id);
    this.keepsRunning.excuse(host);
    this.dataPlane.harmed(host.id);
    this.policies.harmed(host.id);
  }

  /** To be called after each revision, when the history has it. */
  took({ revision, events }: RevisionEvents): void {
    const { committed, hosts } = this.world;
    const encryption = committed.state
      .networks()
      .map(({ encrypted, encryptionStage }) => `${encrypted} ${encryptionStage}`)
      .join();
    // A restore takes changes back, and the hosts learn of that only when all have reported.
    if (events.some(({ kv }) => kv.key === keys.restored)) {
      this.restoredAt = revision;
      this.current.clear();
      this.skipsStages ||= encryption !== this.encryption;
      for (const id of hosts.keys()) this.policies.harmed(id);
      // A host that was no member when the backup was made is removed by the restore.
      for (const host of hosts.values()) if (!committed.state.host(host.id)) this.misinformed(host);
    }
    this.encryption = encryption;
    this.pushed.took(revision);
    this.keepsNetwork.took();
    this.noClearFrames.took();
    this.policies.took({ revision });
  }

  look(): void {
    if (this.skipsStages) for (const id of this.world.hosts.keys()) this.dataPlane.harmed(id);
    this.skipsStages &&= this.current.size < this.informed.size;
    this.keepsRunning.look(({ agent }) => agent?.endpoints.cluster.isDrained === true);
    this.peersFollow.look();
    if (this.hasKernelChanged)
      for (const checker of [this.dataPlane, this.policies]) checker.look();
    this.hasKernelChanged = false;
  }

  private kernelChanged(host: DockerHost, change: Change | null): void {
    this.hasKernelChanged = true;
    if (change === null || unplugging.has(change.object.kind)) this.keepsNetwork.look(host);
    if (this.informed.has(host.id)) this.oneHolder.kernelChanged(host, change);
    if (this.current.has(host.id)) this.noClearFrames.look(host);
  }
}
