// Adds, changes and removes devices. They are attached and detached as other endpoints are. This
// class adds the key and the port of their host, and checks that the host has followed (P11).

import { Mutex, type Time } from '@skein/basics';
import {
  deviceKeyContract,
  keys,
  SkeinError,
  type addDeviceContract,
  type DeviceView,
  type ManagerList,
  type ParsedRequestOf,
  type removeDeviceContract,
  type ReplyOf,
} from '@skein/contracts';
import { causeOf, type RequestContext } from '@skein/messaging';
import { canonicalJson, deviceLimits } from '@skein/share';
import { parseValue } from '@skein/store-client';
import { planned } from '../endpoints/attachment-plan';
import { waitOf, type Attachments, type AttachmentsOptions } from '../endpoints/attachments';
import type { Detachments } from '../endpoints/detachments';
import type { Needs } from '../needs';
import { withDownHosts } from '../state/down-hosts';
import type { HostEntry, NetworkEntry } from '../state/entries';
import { defaultHost, demandAble, demandPlainLabels, demandRoom } from './device-plan';
import { entryOn, portFor, settingsOf, type DeviceEntry } from './device-plan';
import type { DeviceViews } from './device-views';
import type { ExpiredDevices } from './expired-devices';

export interface DeviceCatalogOptions extends Needs<
  'store' | 'view' | 'feeds' | 'send' | 'messenger' | 'ids'
> {
  readonly views: DeviceViews;
  readonly expired: ExpiredDevices;
  readonly attachments: Attachments;
  readonly detachments: Detachments;
  readonly restore: AttachmentsOptions['restore'];
  readonly time: Pick<Time, 'wallMs'>;
}

type Add = ParsedRequestOf<typeof addDeviceContract>;
type Remove = ParsedRequestOf<typeof removeDeviceContract>;

export class DeviceCatalog {
  /** A new device is checked against all others: for its key, its port and the limit. */
  readonly #mutex = new Mutex();

  constructor(private readonly options: DeviceCatalogOptions) {}

  async add(request: Add, context: RequestContext): Promise<ReplyOf<typeof addDeviceContract>> {
    const { view, views, attachments, restore } = this.options;
    const { state } = view;
    demandPlainLabels(request);
    if (view.isRestored) await restore.demandMerged(context);
    const network = await view.findNetwork(request.network, context.deadline);
    const { entry, isNew } = await this.#mutex.pass(() => this.#commit(network, request, context));
    const waitMs = waitOf(request, context);
    const waiting = attachments.waitForHosts(network.id, [entry], waitMs);
    const { faults: _, ...programmed } = await waiting;
    const [device] = (await views.viewsOf([entry])) as [DeviceView];
    const hasFollowed = (this.options.feeds.feed(entry.host)?.acked ?? 0) >= entry.revision;
    if (isNew && hasFollowed && device.state === 'failed') await this.#undo(entry, context);
    const settings = settingsOf(state, network, entry);
    return { device, settings, isNew, revision: entry.revision, ...programmed };
  }

  async remove(
    { device: reference, ...request }: Remove,
    context: RequestContext,
  ): Promise<ReplyOf<typeof removeDeviceContract>> {
    const { view, detachments } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    await view.refresh(keys.endpoints(network.id), context.deadline);
    const known = view.endpoint(network.id, reference.trim());
    if (known?.device === undefined) {
      const message = `Device '${reference}' not found in network ${network.name}`;
      throw new SkeinError('device_not_found', message, { field: 'device' });
    }
    const { id: endpoint, host } = known;
    const detached = await detachments.delete({ ...request, endpoint }, context);
    // Invariant (P13): only its host can shut a device out, so that host counts even when down.
    const behind = withDownHosts(view, detached.behind, [host]);
    const name = view.state.host(host)?.name ?? host;
    return { ...detached, behind, ...(behind.includes(host) && { unconfirmedHost: name }) };
  }

  /** Removes expired devices that are in the way. The new one then enters where they did. */
  async #replaceExpired({ id: networkId }: NetworkEntry, request: Add): Promise<Add> {
    const { view, expired } = this.options;
    const isInTheWay = ({ name, device }: DeviceEntry): boolean =>
      (name === request.name) !== (device.publicKey === request.publicKey);
    let former: DeviceEntry | undefined;
    for (let gone; (gone = await expired.removeOldest(networkId, isInTheWay));) former = gone;
    const isFull = view.state.devicesOf(networkId).size >= deviceLimits.devicesOfNetwork;
    if (isFull && !view.endpointNamed(networkId, request.name))
      await expired.removeOldest(networkId, () => true);
    const host = view.state.host(former?.host ?? '');
    if (host?.state !== 'up' || host.isDraining) return request;
    if (request.host !== undefined && view.host(request.host)?.id !== host.id) return request;
    return { ...request, host: host.id, port: request.port ?? former?.device.port };
  }

  async #commit(network: NetworkEntry, given: Add, context: RequestContext) {
    const { view } = this.options;
    await view.refresh(keys.endpoints(network.id), context.deadline);
    const request = await this.#replaceExpired(network, given);
    const known = view.endpointNamed(network.id, request.name) as DeviceEntry | undefined;
    const isNew = known?.device === undefined || known.id === request.endpointId;
    const { id, revision } = known?.device
      ? await this.#change(known, request, context)
      : await this.#attach(network, request, context);
    await view.demandReached(revision, context.deadline);
    const entry = view.state.endpoint(id);
    if (entry === undefined)
      throw new SkeinError('endpoint_gone', `Device ${request.name} has been removed meanwhile`);
    return { entry: entry as DeviceEntry, isNew };
  }

  async #attach(network: NetworkEntry, request: Add, context: RequestContext) {
    const { view, attachments, messenger, ids } = this.options;
    const { name, publicKey, labels, expiresAt, endpointId = ids.id() } = request;
    demandRoom(view.state, network, request);
    const host = await this.#hostFor(network, request, context);
    demandAble(network, host);
    const port = portFor(view.state, network, host, request.port);
    const hostKey =
      entryOn(view.state, network.id, host.id)?.hostKey ??
      (await messenger.request(deviceKeyContract, {}, { instance: host.id, context })).publicKey;
    if (hostKey === publicKey) {
      const message = `This is the key of host ${host.name}: give the device's own public key`;
      throw new SkeinError('invalid_request', message, { field: 'publicKey' });
    }
    const device = { publicKey, hostKey, port, expiresAt: expiresAt ?? undefined };
    const plan = { ...planned({ host: host.id, name, labels }, host, endpointId, 0), device };
    const [entry] = await attachments.attach(network, [plan], context);
    return entry as DeviceEntry;
  }

  async #hostFor(network: NetworkEntry, request: Add, context: RequestContext): Promise<HostEntry> {
    const { store, view } = this.options;
    if (request.host !== undefined) return view.findHost(request.host, context.deadline);
    const kv = await store.get(keys.managers, { context });
    const managerIds = kv ? parseValue<ManagerList>(kv).managers.map(({ id }) => id) : [];
    return defaultHost(view.state, network, managerIds);
  }

  /** Invariant (P13): an expiry that the request leaves out stays. */
  async #change(known: DeviceEntry, request: Add, context: RequestContext): Promise<DeviceEntry> {
    const { view, send, time } = this.options;
    const { revision: ifRevision, ...before } = known;
    const { publicKey, host = known.host, port = known.device.port } = request;
    const differing = Object.entries({
      key: publicKey !== known.device.publicKey,
      host: (view.host(host)?.id ?? host) !== known.host,
      port: port !== known.device.port,
    }).find(([, differs]) => differs)?.[0];
    if (differing !== undefined) {
      const message = `Device ${known.name} exists with another ${differing}: remove it first, or choose another name`;
      throw new SkeinError('endpoint_name_taken', message, { field: 'name' });
    }
    const { labels = known.labels, expiresAt = known.device.expiresAt } = request;
    const device = { ...known.device, expiresAt: expiresAt ?? undefined };
    const record = { ...before, labels, device };
    if (canonicalJson(record) === canonicalJson(before)) return known;
    const cause = causeOf(context, time);
    const command = { kind: 'update', record, ifRevision, cause } as const;
    return { ...record, revision: (await send(known.networkId, command, context)).revision };
  }

  /** Its user would get no file, so nobody could use the device. */
  async #undo(entry: DeviceEntry, context: RequestContext): Promise<never> {
    const { view, feeds, detachments } = this.options;
    const { vni } = view.state.network(entry.networkId) ?? {};
    const fault = feeds
      .feed(entry.host)
      ?.faults.find((each) => each.code === 'devices_failed' || each.vni === vni);
    const request = { network: entry.networkId, endpoint: entry.id, waitMs: 1_000 };
    await detachments.delete(request, context);
    const reason = fault?.message ?? 'its kernel lacks the peer';
    const message = `Host ${entry.host} cannot let the device in: ${reason}`;
    throw new SkeinError('program_failed', message);
  }
}
