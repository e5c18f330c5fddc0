// Creates, reads and removes the WireGuard devices of one namespace, and writes their peers. It uses the kernel's module if there is one,
// and else the program. A device is created under a unique name in its underlay, where its UDP socket stays, and then moved.

import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { tryOr } from '@skein/basics';
import {
  hostNetns,
  isTunnelNetns,
  linkGroup,
  sessionMs,
  type Change,
  type KernelObject,
  type Peer,
  type Wireguard,
} from '@skein/kernel';
import { ownNamespace, type Libc } from '../libc';
import {
  addWireguard,
  deleteLink,
  moveLink,
  setLink,
  withoutLinkLocal,
  type FoundLink,
} from '../link-messages';
import { OpenNamespace, type Open } from '../open-namespace';
import { existingLink, openExisting } from '../write-links';
import { arrivalsOf, connectInBatches, endBatchesIfTooLarge } from './batching';
import type { Control, Endpoint, PeerState } from './control';
import { ModuleControl } from './module-control';
import { endpointIn, keyIn, peerSettings } from './peer-settings';
import { programNames, socketOf, startProgram, stopProgram, until } from './program';
import { ProgramControl } from './program-control';

export class WireguardDevices {
  /** The start of the unique names. Hosts that are namespaces of one machine share the folder of the programs' sockets. */
  readonly #prefix: string;

  constructor(
    private readonly libc: Libc,
    private readonly open: Open,
    private readonly netns: string,
  ) {
    const place = `${statSync(ownNamespace).ino} ${netns}`;
    this.#prefix = `sk${createHash('sha256').update(place).digest('hex').slice(0, 8)}-`;
  }

  /** The link and its peers. Undefined for other links, and if the program does not answer: then its device is replaced. */
  async read(namespace: OpenNamespace, link: FoundLink): Promise<KernelObject[] | undefined> {
    const { name, type, mtu, isUp } = link;
    const hasBatches =
      type === 'veth' &&
      isTunnelNetns(this.netns) &&
      namespace.link(arrivalsOf(name))?.isUp === true;
    if (type !== 'wireguard' && type !== 'tun' && !hasBatches) return undefined;
    const state = await this.#control(namespace, link, name)
      .get()
      .catch((thrown: unknown) =>
        type === 'wireguard' ? Promise.reject(thrown as Error) : undefined,
      );
    if (state === undefined) return undefined;
    const { publicKey, port, peers } = state;
    const endpoints = peers.map(({ endpoint }) =>
      tryOr(() => endpointIn(endpoint ?? ''), undefined),
    );
    this.#followPaths(namespace, link, endpoints);
    const base = { kind: 'link', type: 'wireguard', netns: this.netns, name } as const;
    return [
      { ...base, mtu, publicKey, port, ...(!isUp && { isDown: true }) },
      ...peers.map((peer) => this.#peerOf(name, peer)),
    ];
  }

  /** Replaces any link of this name. */
  async create(namespace: OpenNamespace, link: Wireguard, privateKey?: string): Promise<void> {
    if (privateKey === undefined)
      throw new Error(`The private key of ${link.publicKey} is missing`);
    const key = keyIn(privateKey);
    using underlay = this.open(link.underlay ?? hostNetns);
    if (underlay === undefined) throw new Error(`The namespace ${link.underlay} does not exist`);
    // The other devices carry no VXLAN, or packets that must be fragmented.
    const hasBatches = isTunnelNetns(this.netns) && link.underlay === undefined;
    const remove = async (): Promise<void> => {
      await this.stopPrograms([link.name]);
      underlay.socket.run(deleteLink(this.#uniqueName(link.name)));
      namespace.socket.run(deleteLink(link.name));
      if (hasBatches) namespace.socket.run(deleteLink(arrivalsOf(link.name)));
    };
    try {
      await remove();
      const { name } = link;
      underlay.socket.run(addWireguard(this.#uniqueName(name)));
      const isProgram = underlay.link(this.#uniqueName(name)) === undefined;
      using own = isProgram && hasBatches ? OpenNamespace.unnamed(this.libc) : undefined;
      if (isProgram)
        await startProgram(this.libc, underlay, this.#uniqueName(name), own ? [own] : []);
      const device = await this.#configure(underlay, link, key);
      underlay.socket.run(setLink(device.index, { isUp: false }));
      if (own === undefined) underlay.socket.run(moveLink(device.index, name, namespace.file));
      else connectInBatches(device, link, { underlay, own, tunnel: namespace });
      const up = setLink(name, { group: linkGroup, isUp: true });
      namespace.socket.run(withoutLinkLocal(name), up);
    } catch (thrown) {
      await remove();
      throw thrown;
    }
  }

  /** Of these devices, or of all. The devices of programs go with them. */
  async stopPrograms(devices?: readonly string[]): Promise<void> {
    for (const name of programNames()) {
      if (!name.startsWith(this.#prefix)) continue;
      if (devices?.some((device) => this.#uniqueName(device) === name) === false) continue;
      await stopProgram(this.libc, name);
    }
  }

  async writePeers(
    namespace: OpenNamespace,
    changes: readonly Change[],
    fail: (change: Change, thrown: unknown) => void,
  ): Promise<void> {
    const deviceOf = ({ object }: Change): string => (object as Peer).device;
    // By name, so that an outer device has its peers when a nested one sends its first handshake through it.
    for (const device of [...new Set(changes.map(deviceOf))].sort()) {
      const own = changes.filter((change) => deviceOf(change) === device);
      try {
        const link = existingLink(namespace, device);
        const peers = peerSettings(own, fail);
        this.#followPaths(
          namespace,
          link,
          peers.map(({ endpoint }) => endpoint),
        );
        await this.#control(namespace, link, device).set({ peers });
      } catch (thrown) {
        // Peers go with their device.
        const isGone = namespace.link(device) === undefined;
        for (const change of own) if (change.action === 'put' || !isGone) fail(change, thrown);
      }
    }
  }

  /** Returns the device in its underlay, with key and port. */
  async #configure(
    underlay: OpenNamespace,
    wanted: Wireguard,
    privateKey: Buffer,
  ): Promise<FoundLink> {
    const name = this.#uniqueName(wanted.name);
    const link = existingLink(underlay, name);
    const control = this.#control(underlay, link, wanted.name);
    // The program sees its link come up at once only in its own namespace, and reports a port that is in use only after that.
    underlay.socket.run(setLink(name, { mtu: wanted.mtu }), withoutLinkLocal(name));
    underlay.socket.run(setLink(name, { isUp: true }));
    await until('open a port', async () => (await control.get()).port !== 0);
    await control.set({ privateKey, port: wanted.port });
    return link;
  }

  #followPaths(tunnel: OpenNamespace, link: FoundLink, endpoints: (Endpoint | undefined)[]): void {
    if (link.type !== 'veth') return;
    const addresses = endpoints.flatMap((endpoint) => endpoint?.address ?? []);
    using underlay = openExisting(this.open, hostNetns);
    endBatchesIfTooLarge(link, addresses, { underlay, tunnel });
  }

  /** An interface name has at most 15 characters. */
  #uniqueName(device: string): string {
    return this.#prefix + device.slice(-4);
  }

  #control(namespace: OpenNamespace, link: FoundLink, device: string): Control {
    return link.type === 'wireguard'
      ? new ModuleControl(namespace, link.name)
      : new ProgramControl(this.libc, socketOf(this.#uniqueName(device)));
  }

  #peerOf(device: string, state: PeerState): Peer {
    const { keepaliveSeconds, lastHandshakeMs, receivedBytes, sentBytes, ...rest } = state;
    const hasSession = Date.now() - lastHandshakeMs < sessionMs;
    return {
      kind: 'peer',
      netns: this.netns,
      device,
      ...rest,
      ...(keepaliveSeconds > 0 && { keepaliveSeconds }),
      status: {
        ...(lastHandshakeMs > 0 && { lastHandshakeMs }),
        hasSession,
        receivedBytes,
        sentBytes,
      },
    };
  }
}
