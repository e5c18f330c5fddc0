// Asks hosts about their tunnels. A frame passes the tunnel only after a handshake, so an attach also waits for that (P6).

import type { Time } from '@skein/basics';
import { tunnelStatusContract, type RequestOf, type TunnelStatus } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { usesTunnel, withAddresses } from '@skein/share';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';

/** In addition to the time that the agent may wait. */
const answerMs = 1_000;

/** Undefined if its agent does not answer. */
export function askTunnel(
  messenger: Pick<Messenger, 'request'>,
  instance: string,
  request: RequestOf<typeof tunnelStatusContract> = {},
): Promise<TunnelStatus | undefined> {
  const timeoutMs = (request.waitMs ?? 0) + answerMs;
  return messenger
    .request(tunnelStatusContract, request, { instance, timeoutMs })
    .catch(() => undefined);
}

export interface HandshakesOptions extends Needs<'view' | 'feeds' | 'messenger'> {
  readonly time: Pick<Time, 'monotonicMs'>;
}

export class Handshakes {
  constructor(private readonly options: HandshakesOptions) {}

  /** Like `Feeds.programmed`. The peers that the hosts in `from` have no handshake with count as behind too. */
  async programmed(
    networkId: string,
    hosts: () => Iterable<string>,
    { from, revision, waitMs }: { from: Iterable<string>; revision: number; waitMs: number },
  ): Promise<Programmed> {
    const { view, feeds, time } = this.options;
    const endMs = time.monotonicMs() + waitMs;
    const leftMs = (): number => Math.max(0, Math.floor(endMs - time.monotonicMs()));
    const settled = await feeds.programmed(networkId, hosts, revision, waitMs);
    const asking = [...new Set(from)].flatMap((host) => {
      const peers = settled.behind.includes(host) ? [] : this.#peersIn(networkId, host);
      return peers.length === 0 ? [] : { host, peers };
    });
    if (asking.length === 0) return settled;
    const faults = await Promise.all(asking.map((each) => this.#faultsOf(each, leftMs())));
    // Keys may be later than the change, and hosts write their rows for a peer only when they have its key.
    const keyed = [...hosts()].map((id) => view.state.host(id)?.revision ?? 0);
    const latest = keyed.reduce((one, other) => Math.max(one, other), revision);
    const again = await feeds.programmed(networkId, hosts, latest, leftMs());
    const hostFaults = [...(again.hostFaults ?? [])];
    for (const fault of faults.flat()) {
      if (!again.behind.includes(fault.host) && !hostFaults.some(({ host }) => host === fault.host))
        hostFaults.push(fault);
    }
    const behind = [...new Set([...again.behind, ...hostFaults.map(({ host }) => host)])].sort();
    return { ...again, behind, ...(hostFaults.length > 0 && { hostFaults }) };
  }

  /** The live hosts with which this one exchanges frames of the network through the tunnel. */
  #peersIn(networkId: string, hostId: string): string[] {
    const { state } = this.options.view;
    const peers = [...state.peers.peersOf(hostId)];
    if (peers.length === 0 || state.host(hostId)?.state !== 'up') return [];
    const isForAll = usesTunnel(state.network(networkId) ?? {});
    const hosts = state.hostsOf(networkId);
    const isEntry = (id: string): boolean =>
      [...state.publishedServices()].some(
        (each) =>
          each.networkId === networkId && each.accepted.has(id) && each.backendHosts.has(hostId),
      );
    return peers.filter((id) => {
      if (id === hostId || state.host(id)?.state !== 'up') return false;
      if (!hosts.has(id, withAddresses) && !isEntry(id)) return false;
      return isForAll || state.peers.itemFor(hostId, id)?.isIndirect === true;
    });
  }

  async #faultsOf({ host, peers }: { host: string; peers: string[] }, waitMs: number) {
    const { view, messenger } = this.options;
    const status = await askTunnel(messenger, host, { peers, waitMs });
    if (status === undefined)
      return [{ host, code: 'unavailable', message: 'its agent does not answer' }];
    const name = view.state.host(host)?.name ?? host;
    return status.unreached.map((id) => {
      const port = view.state.host(id)?.tunnel?.port;
      const remedy =
        port === undefined
          ? 'it has no key yet'
          : `open UDP ports ${port} and ${port + 1} between them`;
      return { host: id, code: 'no_handshake', message: `no handshake with ${name}: ${remedy}` };
    });
  }
}
