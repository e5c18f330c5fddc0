// Answers the calls of container runtimes that start a program for each container: CNI runtimes, and Podman with netavark. Each has
// its own format; attaching and detaching is the same for all.

import type { ClusterSide, TimeLimit } from '@skein/agent';
import { asksForRetry, SkeinError, type EnrolledNetwork } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { interfacesOf } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import { passingCodes } from '../docker/failed-starts';
import type { Declaration } from '../docker/plugin-core';
import { noteFile } from '../note-file';
import { RefusedStarts } from '../refused-starts';
import type { DownContainer, RuntimePlugin } from '../runtime-plugin';
import { CallFolder, type Answered, type FolderCall } from './call-folder';
import { addressesIn, CniError, cniCodes, readCall, resultOf, type CniCall } from './cni-call';
import { demandReady } from './cni-status';
import {
  ContainerInterfaces,
  type AttachedInterface,
  type ContainerInterfacesOptions,
  type InterfaceSpec,
} from './container-interfaces';
import { LeftoverSweep } from './leftover-sweep';
import { createdNetwork, declarationOfCall, readContainer, statusOf } from './netavark-call';
import { findNameServers } from './podman-name-servers';
import { PodmanNetworks } from './podman-networks';
import { PodmanRestarts } from './podman-restarts';
import { interfaceFault } from './sandbox-checks';

export interface CniPluginOptions extends ContainerInterfacesOptions {
  /** The folder through which the plugin's script calls. */
  readonly path: string;
  readonly bootId: string;
  readonly stateDir: string;
  readonly names: Pick<NameFeed, 'expectServers' | 'useServers'>;
}

/** Below the time that the plugin's script waits for STATUS and `create`. */
const lookupMs = 8_000;
/** Podman's calls have lower case names. */
const netavarkCommands: ReadonlySet<string> = new Set(['create', 'setup', 'teardown']);

export class CniPlugin implements RuntimePlugin {
  /** A plugin of its own. */
  readonly networks: PodmanNetworks;
  readonly #folder: CallFolder;
  readonly #interfaces: ContainerInterfaces;
  readonly #sweep: LeftoverSweep;
  readonly #refusedStarts: RefusedStarts;
  readonly #restarts: PodmanRestarts;

  constructor(private readonly options: CniPluginOptions) {
    const { endpoints, logger } = options;
    this.#interfaces = new ContainerInterfaces(options);
    this.#sweep = new LeftoverSweep(options);
    this.networks = new PodmanNetworks(options);
    const isClusterUp = (): boolean =>
      endpoints.side.isShareKnown() && endpoints.cluster.untilOutageMs > 0;
    const isDrained = (): boolean => endpoints.cluster.isDrained;
    const file = noteFile(options.stateDir, 'podman-refusals', logger);
    const replicasFile = noteFile(options.stateDir, 'podman-replicas', logger);
    const refused = new RefusedStarts({ ...options, file, replicasFile });
    this.#refusedStarts = refused;
    this.#restarts = new PodmanRestarts({ ...options, refused, isClusterUp, isDrained });
    this.#folder = new CallFolder({ ...options, answer: (call) => this.#answer(call) });
  }

  get down(): readonly DownContainer[] {
    return this.#restarts.down;
  }

  shareChanged(): void {
    this.#refusedStarts.shareChanged();
  }

  start(): void {
    this.#folder.start();
  }

  stop(): void {
    this.#folder.stop();
    this.#sweep.stop();
    this.#restarts.stop();
  }

  connect(side: ClusterSide): void {
    this.#sweep.start(side);
  }

  #answer(call: FolderCall): Promise<Answered> {
    const command = call.text.slice(0, call.text.indexOf('\0'));
    return netavarkCommands.has(command) ? this.#answerNetavark(call) : this.#answerCni(call);
  }

  async #answerCni(asked: FolderCall): Promise<Answered> {
    let version = '1.0.0';
    try {
      const call = readCall(asked.text);
      ({ version } = call);
      if (call.command === 'ADD') return await this.#attach(call, asked, resultOf);
      await this.#executeCni(call, asked);
      return { exitCode: 0 };
    } catch (thrown) {
      const { code, message, details } = cniErrorOf(thrown);
      this.#refused(asked, message);
      return { exitCode: 1, body: { cniVersion: version, code, msg: message, details } };
    }
  }

  async #executeCni(call: CniCall, { isRunning }: FolderCall): Promise<void> {
    switch (call.command) {
      case 'ADD':
        return;
      case 'DEL':
        return this.#interfaces.detach(call);
      case 'CHECK':
        return this.#check(call);
      case 'GC': {
        const { configName, valid } = call;
        if (valid === undefined) return;
        const kept = valid.map(({ containerID: containerId, ifname }) => ({
          configName,
          containerId,
          ifname,
        }));
        return this.#interfaces.keepOnly(configName, kept, isRunning);
      }
      case 'STATUS':
        return demandReady(call, this.options.endpoints.cluster, this.#lookupLimit());
    }
  }

  async #check(call: CniCall): Promise<void> {
    const [endpoint] = await this.#interfaces.endpointsOf(call);
    if (endpoint === undefined) {
      throw new CniError(cniCodes.refused, `${call.ifname} is not attached to ${call.network}`);
    }
    const expected = { ...endpoint, addresses: [...addressesIn(call), ...endpoint.addresses] };
    const fault = interfaceFault(call, expected, await interfacesOf(call.netns));
    if (fault !== null) throw new CniError(cniCodes.refused, fault);
  }

  #lookupLimit(): TimeLimit {
    return Deadline.after(lookupMs, () => this.options.time.monotonicMs());
  }

  async #answerNetavark(asked: FolderCall): Promise<Answered> {
    const [command, , netns = '', , , ...rest] = asked.text.split('\0');
    const text = rest.join('\0');
    try {
      if (command === 'create') {
        const find = (name: string): Promise<EnrolledNetwork> =>
          this.options.endpoints.cluster.findNetwork(name, this.#lookupLimit());
        return { exitCode: 0, body: await createdNetwork(text, find) };
      }
      const container = readContainer(text, netns, { isNew: command === 'setup' });
      if (command === 'setup')
        return await this.#attach(container, asked, statusOf, declarationOfCall(text));
      await this.#interfaces.detach(container);
      return { exitCode: 0 };
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      this.#refused(asked, message);
      return { exitCode: 1, body: { error: `${code}: ${message}` } };
    }
  }

  async #attach<Spec extends InterfaceSpec>(
    spec: Spec,
    { id, isAwaited, isRepeated }: FolderCall,
    describe: (spec: Spec, attached: AttachedInterface) => object,
    declaration?: Declaration,
  ): Promise<Answered> {
    const startLater = (): void => void this.#restarts.failed(spec.containerId);
    try {
      const { endpoints } = this.options;
      // First, because the host knows its containers only from its share.
      if (isAwaited()) await endpoints.cluster.demandConnected();
      const networkId = endpoints.network(spec.network)?.id ?? '';
      // Only the id counts: after `compose down`, the same name may come from a changed file (P13).
      const isNew = !endpoints.hasRun(networkId, [{ name: '', id: spec.containerId }]);
      if (declaration !== undefined && isNew && isAwaited())
        await this.networks.declare(declaration, {
          remainingMs: () => (isAwaited() ? lookupMs : 0),
        });
      if (isRepeated && isAwaited()) await this.#interfaces.demandRepeatable(spec);
      const attached = await this.#interfaces.attach(spec, id, isAwaited);
      if (attached === undefined) {
        startLater();
        return { exitCode: 0 };
      }
      if (spec.runtime === 'podman') await findNameServers(this.options, spec);
      // A runtime that has given up may not detach the container.
      const onUnread = () => this.#interfaces.detach(spec, id).then(startLater);
      return { exitCode: 0, body: describe(spec, attached), onUnread };
    } catch (thrown) {
      if (passingCodes.has(SkeinError.from(thrown).code)) startLater();
      throw thrown;
    }
  }

  #refused({ id }: FolderCall, fault: string): void {
    this.options.logger.warn({ call: id, fault }, 'refused a call of a container runtime');
  }
}

function cniErrorOf(thrown: unknown): CniError {
  if (thrown instanceof CniError) return thrown;
  const { code, message } = SkeinError.from(thrown);
  return new CniError(asksForRetry({ code }) ? cniCodes.tryAgain : cniCodes.refused, message, code);
}
