// Remembers that the last attach on this host failed. A runtime rolls such an attach back, and its faults go with the endpoint, so the host
// would look healthy although no container can start on it.

import type { AgentFault, ShareEndpoint } from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import type { CurrentShare } from '../share/current-share';
import type { EndpointChange } from '../share/share-intake';

type Intake = Pick<CurrentShare, 'share' | 'endpoint'>;

export class LastAttach {
  /** The ids of this host's endpoints. */
  #known = new Set<string>();
  #failed: { readonly endpoint: ShareEndpoint; readonly reason: string } | undefined;

  constructor(
    private readonly hostId: string,
    private readonly intake: Intake,
  ) {}

  /** None while the endpoint exists, since its own fault is reported then. */
  get faults(): Fault[] {
    const failed = this.#failed;
    if (failed === undefined || this.intake.endpoint(failed.endpoint.id) !== undefined) return [];
    return [fault('attach_failed', { reason: failed.reason })];
  }

  /** Call after the kernel was programmed, with what could not be. `changes` is null if they are not known. */
  follow(changes: readonly EndpointChange[] | null, faults: readonly AgentFault[]): void {
    const added = this.#added(changes);
    const earlier = this.#failed && this.intake.endpoint(this.#failed.endpoint.id);
    // An earlier one that still exists may have been repaired.
    const attached = added.length === 0 && earlier !== undefined ? [earlier] : added;
    if (attached.length === 0) return;
    this.#failed = undefined;
    for (const endpoint of attached) {
      const cause = faults.find((found) => this.#fails(endpoint, found));
      if (cause === undefined) continue;
      this.#failed = { endpoint, reason: cause.message };
      return;
    }
  }

  #added(changes: readonly EndpointChange[] | null): ShareEndpoint[] {
    const all = changes?.flatMap(({ after }) => after ?? []) ?? this.intake.share.endpoints;
    const own = all.filter(({ host }) => host === this.hostId);
    const added = own.filter(({ id }) => !this.#known.has(id));
    if (changes === null) this.#known = new Set();
    for (const { before } of changes ?? []) if (before !== undefined) this.#known.delete(before.id);
    for (const { id } of own) this.#known.add(id);
    return added;
  }

  /** A sandbox that does not exist is the caller's mistake, and says nothing about the host. */
  #fails({ id, networkId }: ShareEndpoint, { code, endpointId, vni }: AgentFault): boolean {
    if (code !== 'program_failed') return false;
    if (endpointId !== undefined) return endpointId === id;
    const { networks } = this.intake.share;
    return vni === undefined || networks.some((each) => each.id === networkId && each.vni === vni);
  }
}
