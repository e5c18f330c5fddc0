// The network plugin of root's Podman with netavark: answers its calls, and keeps its networks.

import type { AgentEvent, Part, TimeLimit } from '@skein/agent';
import { SkeinError, type EnrolledNetwork } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import type { Report } from '@skein/problems';
import type { Answered, FolderCall } from '../cni/call-folder';
import { lookupMs, type CniPlugin } from '../cni/cni-plugin';
import type { InterfaceSpec } from '../cni/container-interfaces';
import type { Declaration } from '../containers/networks/declarations';
import type { Enrolment } from '../containers/networks/enrolment';
import { NetworkSync } from '../containers/networks/network-sync';
import { UsedNetworks } from '../containers/networks/used-networks';
import { TaskErrors } from '../containers/task-errors';
import type { Needs } from '../needs';
import { noteFile } from '../note-file';
import { createdNetwork, declarationOfCall, readContainer, statusOf } from './netavark-call';
import { PodmanNetworks } from './podman-networks';

export interface PodmanPluginOptions extends Needs<
  'hostId' | 'bootId' | 'endpoints' | 'time' | 'logger'
> {
  readonly stateDir: string;
  readonly hasSocket: boolean;
  readonly enrolment: Enrolment;
  /** Netavark calls the same script as a CNI runtime, and its containers are attached alike. */
  readonly cni: Pick<CniPlugin, 'attach' | 'detach'>;
}

/** The commands of CNI have capitals. */
const netavarkCommands: ReadonlySet<string> = new Set(['create', 'setup', 'teardown']);

export function isOfNetavark({ text }: FolderCall): boolean {
  return netavarkCommands.has(text.slice(0, text.indexOf('\0')));
}

export class PodmanPlugin implements Part {
  readonly #networks: PodmanNetworks;
  readonly #used: UsedNetworks;
  readonly #sync: NetworkSync;
  #isConnected = false;

  constructor(private readonly options: PodmanPluginOptions) {
    const { hostId, bootId, endpoints, stateDir, hasSocket, enrolment, time, logger } = options;
    const file = noteFile(stateDir, 'podman-networks', logger);
    const errors = new TaskErrors('podman', logger);
    const networks = new PodmanNetworks({ stateDir, hasSocket, cluster: endpoints.side, time });
    const used = new UsedNetworks({ hostId, bootId, endpoints, engine: 'podman', enrolment, file });
    this.#networks = networks;
    this.#used = used;
    this.#sync = new NetworkSync({ hostId, networks, enrolment, used, errors, time, logger });
    enrolment.onChange(() => void this.#sync.sync());
  }

  event(event: AgentEvent): void {
    this.#sync.event(event);
    if (event.kind === 'storeRestored' || event.kind === 'managerReturned') void this.#sync.sync();
    if (event.kind !== 'connected' || this.#isConnected) return;
    this.#isConnected = true;
    this.#networks.follow(() => void this.#sync.sync());
  }

  problems(): readonly Report[] {
    return this.#sync.problems();
  }

  stop(): void {
    this.#networks.stop();
    this.#sync.stop();
  }

  awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    return this.#sync.awaitNetwork(networkId, limit);
  }

  async answer(call: FolderCall): Promise<Answered> {
    const { endpoints, cni, time, logger } = this.options;
    const [command, , netns = '', , , ...rest] = call.text.split('\0');
    const text = rest.join('\0');
    try {
      if (command === 'create') {
        const limit = Deadline.after(lookupMs, () => time.monotonicMs());
        const find = (name: string): Promise<EnrolledNetwork> =>
          endpoints.cluster.findNetwork(name, limit);
        return { exitCode: 0, body: await createdNetwork(text, find) };
      }
      const container = readContainer(text, netns, { isNew: command === 'setup' });
      if (command === 'setup') {
        const declaration = declarationOfCall(text);
        const prepare = declaration && (() => this.#declare(declaration, container, call));
        return await cni.attach(container, call, statusOf, prepare);
      }
      await cni.detach(container);
      return { exitCode: 0 };
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      logger.warn({ call: call.id, fault: message }, 'refused a call of a container runtime');
      return { exitCode: 1, body: { error: `${code}: ${message}` } };
    }
  }

  /** Creates the network for each new container, since another host may have removed it last. */
  async #declare(
    declaration: Declaration,
    { network, containerId }: InterfaceSpec,
    { isAwaited }: FolderCall,
  ): Promise<void> {
    const { endpoints } = this.options;
    const networkId = endpoints.network(network)?.id ?? '';
    // Only the id counts: after `compose down`, the same name may come from a changed file (P13).
    if (endpoints.hasRun(networkId, [{ name: '', id: containerId }])) return;
    const limit = { remainingMs: () => (isAwaited() ? lookupMs : 0) };
    await this.#used.mutex.pass(() => this.#used.declare(declaration, limit));
    void this.#sync.sync();
  }
}
