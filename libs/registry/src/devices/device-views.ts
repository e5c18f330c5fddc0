// Shows devices with their handshakes, which only the kernels of their hosts know.

import type { Time } from '@skein/basics';
import {
  devicePeersContract,
  pageOf,
  type DevicePeer,
  type DeviceView,
  type listDevicesContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { sessionMs } from '@skein/kernel';
import type { RequestContext } from '@skein/messaging';
import { hasExpired } from '@skein/share';
import type { Needs } from '../needs';
import { devicesIn, type DeviceEntry } from './device-plan';

export interface DeviceViewsOptions extends Needs<'view' | 'messenger'> {
  readonly time: Pick<Time, 'wallMs'>;
}

/** By public key. Undefined: the host does not answer. */
type Peers = ReadonlyMap<string, DevicePeer> | undefined;

const agentTimeoutMs = 2_000;

const placeOf = ({ networkId, host }: DeviceEntry): string => `${networkId} ${host}`;

export class DeviceViews {
  constructor(private readonly options: DeviceViewsOptions) {}

  async list(
    { network, ...page }: ParsedRequestOf<typeof listDevicesContract>,
    { deadline }: RequestContext,
  ): Promise<ReplyOf<typeof listDevicesContract>> {
    const { view } = this.options;
    const networks = network ? [await view.findNetwork(network, deadline)] : view.state.networks();
    const all = networks.flatMap(({ id }) => devicesIn(view.state, id));
    // The id keeps the cursor short and unique, whatever the lengths of the names.
    const keyOf = ({ networkId, name, id }: DeviceEntry): string =>
      `${view.state.network(networkId)?.name} ${name.slice(0, 100)} ${id}`;
    const { items, cursor } = pageOf(all, keyOf, page);
    const { revision } = view;
    return { devices: await this.viewsOf(items), ...(cursor && { cursor }), revision };
  }

  /** Asks each host once for each network. */
  async viewsOf(entries: readonly DeviceEntry[]): Promise<DeviceView[]> {
    const asked = new Map<string, Promise<Peers>>();
    return Promise.all(
      entries.map(async (entry) => {
        const peers = asked.getOrInsertComputed(placeOf(entry), () => this.#peersAt(entry));
        return this.#viewOf(entry, await peers);
      }),
    );
  }

  async #peersAt({ networkId, host: instance }: DeviceEntry): Promise<Peers> {
    const { view, messenger } = this.options;
    const vni = view.state.network(networkId)?.vni;
    if (vni === undefined || view.state.host(instance)?.state !== 'up') return undefined;
    const reply = await messenger
      .request(devicePeersContract, { vni }, { instance, timeoutMs: agentTimeoutMs })
      .catch(() => undefined);
    return reply && new Map(reply.peers.map((peer) => [peer.publicKey, peer]));
  }

  #viewOf(entry: DeviceEntry, peers: Peers): DeviceView {
    const { state } = this.options.view;
    const { id, networkId, name, host, addresses, labels, created, revision, device } = entry;
    const { publicKey, port, expiresAt } = device;
    const { lastHandshakeAt, from } = peers?.get(publicKey) ?? {};
    return {
      id,
      network: state.network(networkId)?.name ?? networkId,
      name,
      host: state.host(host)?.name ?? host,
      port,
      publicKey,
      addresses,
      labels,
      createdAt: created.at,
      author: created.author,
      expiresAt,
      state: this.#stateOf(entry, peers),
      lastHandshakeAt,
      from,
      revision,
    };
  }

  #stateOf({ device }: DeviceEntry, peers: Peers): DeviceView['state'] {
    const nowMs = this.options.time.wallMs();
    if (hasExpired(device, nowMs)) return 'expired';
    if (peers === undefined) return 'unknown';
    const peer = peers.get(device.publicKey);
    if (peer === undefined) return 'failed';
    return nowMs - (peer.lastHandshakeAt ?? -Infinity) < sessionMs ? 'connected' : 'idle';
  }
}
