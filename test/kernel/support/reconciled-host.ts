// One host of the kernel tests: the agent's reconciler on the real kernel, without DNS names. It records the changes that it makes.

import { Reconciler, type EgressSource, type Names, type Repair } from '@skein/agent';
import type { Share } from '@skein/contracts';
import { keyOf, type Change, type Kernel, type KernelFault } from '@skein/kernel';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { NetlinkKernel, underlayLinkOf } from '@skein/netlink';
import { guardRenewal, type OverlaySettings, type OverlayShare } from '@skein/dataplane';
import { namespacesPerCheck } from '../../../libs/host/agent/src/kernel/drift-schedule';
import { kernelLimits } from './kernel-limits';

export interface Outcome {
  /** Such as "put link br0". */
  readonly changes: readonly string[];
  /** Kind and count. */
  readonly repairs: readonly string[];
  readonly faults: readonly string[];
  /** Number of dropped frames by the network's namespace, and under `port` for the VXLAN port. */
  readonly dropped: Readonly<Record<string, number>>;
  readonly tookMs: number;
}

const ignore = (): void => undefined;
const noNames: Names = {
  withdraw: ignore,
  prepare: ignore,
  announce: ignore,
  release: ignore,
  withdrawEndpoints: ignore,
  announceEndpoints: ignore,
  changeServices: ignore,
  open: async () => undefined,
  openAll: async () => undefined,
};

export class ReconciledHost {
  readonly reconciler: Reconciler;
  readonly #underlay: { hasFastPath?: true } = {};
  #made: Change[] = [];
  #networks: readonly string[] = [];

  constructor(
    private readonly settings: OverlaySettings,
    readonly kernel = new NetlinkKernel({ netnsDir: '/run/netns', ...settings }),
    { hasLease = true, egress }: { hasLease?: boolean; egress?: EgressSource } = {},
  ) {
    const recording: Kernel = {
      connections: kernel.connections,
      namespaces: () => kernel.namespaces(),
      read: (request) => kernel.read(request),
      peers: (netns) => kernel.peers(netns),
      apply: (changes) => {
        this.#made = this.#made.concat(changes);
        return kernel.apply(changes);
      },
    };
    const ports = { kernel: recording, names: noNames, time: systemTime, logger: silentLogger };
    this.reconciler = new Reconciler({
      settings: { ...kernelLimits(), ...settings },
      underlay: this.#underlay,
      egress,
      ...ports,
    });
    const now = { monotonicMs: systemTime.monotonicMs(), wallMs: systemTime.wallMs() };
    if (hasLease) void this.reconciler.guard.granted(now, 600_000);
  }

  /** Takes effect with the next share. All hosts count as having passed their trials. */
  async useFastPath({ hosts }: OverlayShare): Promise<void> {
    const { vtep, vxlanPort } = this.settings;
    const card = (await underlayLinkOf(vtep))?.index;
    const cardPeers = hosts.map((host) => host.vtep);
    await this.kernel.useFastPath({ vxlanPort, card, cardPeers });
    this.#underlay.hasFastPath = true;
  }

  /** For ten minutes. */
  openGuards(): Promise<KernelFault[]> {
    const lease = { leftMs: 600_000, endWallMs: Date.now() + 600_000 };
    const { guarded } = this.reconciler;
    return this.kernel.apply(guarded.flatMap((guard) => guardRenewal({ ...guard, ...lease })));
  }

  program(share: OverlayShare): Promise<Outcome> {
    this.#networks = share.networks.map(({ id }) => id);
    return this.#record(() => this.reconciler.program(share as Share).then(() => []));
  }

  /** Checks each namespace for drift once, and repairs it. */
  check(): Promise<Outcome> {
    return this.#record(async () => {
      const repairs: Repair[] = [];
      for (let read = 0; read <= this.#networks.length; read += namespacesPerCheck) {
        const look = await this.reconciler.look();
        if (look === null) throw new Error('the reconciler has nothing to check');
        repairs.push(...(await this.reconciler.repair(look)));
      }
      return repairs;
    });
  }

  async #record(work: () => Promise<Repair[]>): Promise<Outcome> {
    const startMs = performance.now();
    this.#made = [];
    const repairs = await work();
    for (const id of this.#networks) await this.reconciler.forbidden.ended(id);
    const { faults, dropped } = this.reconciler;
    return {
      tookMs: performance.now() - startMs,
      changes: this.#made.map(({ action, object }) => `${action} ${keyOf(object)}`),
      repairs: repairs.map(({ kind, count }) => `${kind} ${count}`),
      faults: faults.map(
        ({ endpointId, vni, code, message }) =>
          `${endpointId ?? vni ?? 'host'} ${code}: ${message}`,
      ),
      dropped: { port: dropped.strangers, ...Object.fromEntries(dropped.spoofed) },
    };
  }
}
