// Decides which public ports of a host behind NAT are committed. Other hosts report where its tunnel packets come from. Some NATs use
// another port for each of them, so one witness counts for each host until it is silent.

import type { HostRecord } from '@skein/contracts';

type PublicPorts = NonNullable<HostRecord['publicPorts']>;

const witnessSilenceMs = 10_000;

export class PortSightings {
  readonly #witnesses = new Map<string, { readonly by: string; readonly at: number }>();

  /** Returns the ports to commit, or undefined if the record stays as it is. */
  seen(host: HostRecord, by: string, ports: PublicPorts, at: number): PublicPorts | undefined {
    const { publicAddress, publicPorts, tunnel } = host;
    if (publicAddress === undefined || tunnel === undefined || by === host.id) return undefined;
    const witness = this.#witnesses.get(host.id);
    if (witness !== undefined && witness.by !== by && at - witness.at < witnessSilenceMs) {
      return undefined;
    }
    this.#witnesses.set(host.id, { by, at });
    const isNew = ([0, 1] as const).some((slot) => {
      const known = publicPorts?.[slot] ?? tunnel.port + slot;
      return (ports[slot] ?? known) !== known;
    });
    return isNew ? { ...publicPorts, ...ports } : undefined;
  }
}
