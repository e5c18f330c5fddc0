// P9: from the moment that a network's record names, no host has a device for its clear frames while a container could use it. And a host
// is sent the keys only of hosts with which it shares a network that uses the tunnel (P5).

import type { ProgramRequest } from '@skein/agent';
import { usesTunnel } from '@skein/share';
import { vxlanName } from '@skein/dataplane';
import type { CommittedHistory } from '../committed';
import { netnsPrefix, type Host } from '../host';
import { isOpen, pluggedOn } from '../reach';
import type { SystemViolations } from '../rules';

export class NoClearFrames {
  /** Numbers of networks that were encrypted in use, and of keys that were rotated. */
  readonly counts = { encrypted: 0, rotated: 0 };
  private readonly seen = new Set<string>();
  private readonly oldestKeys = new Map<string, string | undefined>();

  constructor(
    private readonly violations: SystemViolations,
    private readonly committed: CommittedHistory,
    private readonly hosts: ReadonlyMap<string, Host>,
  ) {}

  took(): void {
    const { state } = this.committed;
    for (const { id, encryptedSince: { revision } = {} } of state.networks()) {
      if (revision === undefined || this.seen.has(`${id} ${revision}`)) continue;
      this.seen.add(`${id} ${revision}`);
      this.counts.encrypted += 1;
      for (const host of this.hosts.values()) this.look(host);
    }
    for (const { id, tunnel } of state.hosts()) {
      const [before, now] = [this.oldestKeys.get(id), tunnel?.keys[0]?.publicKey];
      if (before !== undefined && before !== now) this.counts.rotated += 1;
      this.oldestKeys.set(id, now);
    }
  }

  /** After each change of its kernel. */
  look(host: Host): void {
    for (const { name, vni, encryptedSince } of this.committed.state.networks()) {
      const netns = `${netnsPrefix}${vni}`;
      if (encryptedSince === undefined || !host.kernel.get(netns, 'link', vxlanName)) continue;
      const user = pluggedOn(host).find(
        (each) => each.netns === netns && isOpen(host.kernel, netns, each.veth),
      );
      if (user === undefined) continue;
      this.violations.report(
        'P9',
        `${user.sandbox} on ${host.id} sends frames of ${name} in clear`,
      );
    }
  }

  pushed(host: Host, push: ProgramRequest): void {
    const { peers = [] } = push.kind === 'snapshot' ? push.share : push.delta.put;
    const share = peers.length === 0 ? undefined : this.committed.shareAt(host.id, push.revision);
    const { networks = [], endpoints = [], services = [] } = share?.share ?? {};
    const allowed = networks
      .filter(usesTunnel)
      .flatMap(({ id, entryHosts = [] }) => [
        ...entryHosts,
        ...endpoints.flatMap((each) => (each.networkId === id ? each.host : [])),
        ...services
          .filter((each) => each.networkId === id)
          .flatMap(({ backends, backendHosts }) => backendHosts ?? backends.map((b) => b.host)),
      ]);
    const foreign = peers.find(({ id }) => id !== host.id && !allowed.includes(id));
    if (foreign === undefined) return;
    this.violations.report('P5', `${host.id} is sent the key of ${foreign.id} at ${push.revision}`);
  }
}
