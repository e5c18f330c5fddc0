// P6: when attach returns, every host that has been up and on the network since then has the new endpoint's rows, and the endpoint's own
// host has the rows of all others, except for hosts that the answer lists as behind. Only hosts of the network may be listed.

import type { Share } from '@skein/contracts';
import { withAddresses } from '@skein/share';
import type { CommittedHistory } from '../committed';
import type { Host } from '../host';
import { missingRow } from '../reach';
import type { SystemViolations } from '../rules';

export interface AttachAnswer {
  readonly endpoints: readonly { readonly id: string }[];
  readonly revision: number;
  readonly behind: readonly string[];
}

/** Time in which an agent repairs manual changes of its kernel. */
const repairMs = 10_000;

type Endpoint = NonNullable<ReturnType<CommittedHistory['state']['endpoint']>>;

export class Reachability {
  answered = 0;
  behind = 0;

  constructor(
    private readonly violations: SystemViolations,
    private readonly committed: CommittedHistory,
    private readonly hosts: ReadonlyMap<string, Host>,
    /** Whether this kernel was changed by hand, or restarted, since that time. */
    private readonly isHarmedSince: (hostId: string, atMs: number) => boolean,
  ) {}

  attached(answer: AttachAnswer): void {
    this.answered += 1;
    if (answer.behind.length > 0) this.behind += 1;
    for (const { id } of answer.endpoints) this.check(id, answer);
  }

  private check(id: string, answer: AttachAnswer): void {
    const { revision, behind } = answer;
    const endpoint = this.committed.state.endpoint(id);
    // Already detached again.
    if (endpoint === undefined) return;
    for (const hostId of this.committed.state.hostsOf(endpoint.networkId).ids(withAddresses)) {
      const host = this.hosts.get(hostId);
      if (host === undefined || behind.includes(hostId)) continue;
      if (!this.mustKnow(hostId, endpoint, revision)) continue;
      const fault = this.firstFault(host, endpoint, answer);
      if (fault !== null) {
        this.violations.report('P6', `attach of ${id} at ${revision} is answered; ${fault}`);
      }
    }
    const strangers = behind.filter((hostId) => !this.hasTakenPart(hostId, endpoint, revision));
    if (strangers.length > 0) {
      this.violations.report(
        'P6',
        `attach of ${id} lists ${strangers.join(' ')} as behind, which have no endpoint on the network`,
      );
    }
  }

  /** With an endpoint, or with a published port: an attach waits for the handshakes of both kinds of hosts. */
  private hasTakenPart(hostId: string, { networkId }: Endpoint, revision: number): boolean {
    const { committed } = this;
    const hasEndpoint = [...committed.endpoints()].some(
      ({ entry }) => entry.host === hostId && entry.networkId === networkId,
    );
    const shares = committed.sharesSince(hostId, revision);
    return (
      hasEndpoint || shares.some((each) => each?.share.networks.some(({ id }) => id === networkId))
    );
  }

  /**
   * A host that joined the network later gets all rows with the attach that added it. A host that was down does not delay the attach, and
   * gets them when it comes up.
   */
  private mustKnow(hostId: string, { host, networkId }: Endpoint, revision: number): boolean {
    const { committed } = this;
    // An attach writes only the new row; older rows may still need repair.
    const graceMs = hostId === host ? repairMs : 0;
    return (
      committed.wasUpSince(hostId, revision) &&
      committed.tookPartSince(hostId, networkId, revision) &&
      !this.isHarmedSince(hostId, committed.timeOf(revision) - graceMs)
    );
  }

  private firstFault(host: Host, endpoint: Endpoint, answer: AttachAnswer): string | null {
    if (host.id !== endpoint.host) return this.rowFault(host, [endpoint], answer);
    const { state } = this.committed;
    const others = [...state.endpointsOf(endpoint.networkId).values()].filter(
      ({ id, host: place }) =>
        place !== host.id &&
        (this.committed.endpoint(id)?.attachedAt ?? Infinity) <= answer.revision,
    );
    return this.rowFault(host, others, answer);
  }

  private rowFault(
    host: Host,
    endpoints: readonly Endpoint[],
    answer: AttachAnswer,
  ): string | null {
    const current = this.committed.state.shareOf(host.id);
    for (const endpoint of endpoints) {
      const missing = missingRow(host, current, [endpoint]);
      if (missing === null) continue;
      const allowed = this.allowedShares(host, current, endpoint, answer);
      if (allowed.some((share) => missingRow(host, share, [endpoint]) === null)) continue;
      return `${host.id} lacks ${missing}`;
    }
    return null;
  }

  /**
   * What a row may still follow, of the shares since the attach. An earlier stage of encryption: only while hosts accept frames on both
   * devices. Earlier keys, or none: only if the answer promises nothing about the host that the row leads to.
   */
  private allowedShares(
    host: Host,
    current: Share,
    { networkId, host: target }: Endpoint,
    { revision, behind }: AttachAnswer,
  ): Share[] {
    const { committed } = this;
    const isBetweenStages = committed.state.sharedNetwork(networkId)?.encryptionStage !== undefined;
    const isPromised = !behind.includes(target) && committed.wasUpSince(target, revision);
    const shares = committed.sharesSince(host.id, revision).flatMap((each) => each?.share ?? []);
    // A peer without a handshake is removed for a moment, with its rows, and added again.
    return [...shares, { ...current, peers: [] }].map((share) => ({
      ...current,
      ...(isBetweenStages && { networks: share.networks }),
      ...(!isPromised && { peers: share.peers ?? [] }),
    }));
  }
}
