// The containers of one rootless user: checks each call of the user's Podman against what root has
// permitted, and then attaches and reports with the same classes as for root's Podman.

import { existsSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { join } from 'node:path';
import type { ClusterSide, ShareChanges } from '@skein/agent';
import { Mutex } from '@skein/basics';
import { SkeinError, type EnrolledNetwork, type ShareEndpoint } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { podmanSocketOf } from '@skein/machine';
import { Deadline } from '@skein/messaging';
import type { UserSandboxes } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import { hasPolicy, hasSelectiveEgress, isContainerId, namesByShortForm } from '@skein/share';
import { projectLabel, refusedLabel, sandboxSchema, shortNamesLabel } from '@skein/share';
import { givenNames, type Admission, type FullNames } from '@skein/share';
import { ContainerInterfaces, uidOf, type InterfaceSpec } from '../cni/container-interfaces';
import { existingNetwork, readContainer, statusOf } from '../cni/netavark-call';
import { podmanLabels } from '../cni/podman-events';
import { findNameServers } from '../cni/podman-name-servers';
import { PodmanReporter, type Container, type PodmanUser } from '../cni/podman-reporter';
import { endpointNames } from '../docker/plugin-core';
import type { Needs } from '../needs';
import { noteFile } from '../note-file';
import { ContainerStandings, type Standing } from '../projects/container-standings';
import { notAdmitted, type Caller } from './call-socket';
import { confinedLabels, fullName, namesOfOthers } from './confinement';
import type { RootlessCall } from './protocol';
import {
  aliasesPerContainer,
  containerLimit,
  maxBytes,
  maxListed,
  RequestBudget,
} from './user-limits';

export interface UserContainersOptions extends Needs<'hostId' | 'endpoints' | 'time' | 'logger'> {
  readonly sandboxes: Pick<UserSandboxes, 'mountCallers'>;
  readonly names: Pick<NameFeed, 'expectServers' | 'useServers'>;
  readonly stateDir: string;
  readonly searchDomains: () => readonly string[];
  /** Returns the name of the account that has this id now. */
  readonly accountOf: (uid: number) => Promise<string | undefined>;
  /** The folder with `run` and `var`. */
  readonly root?: string;
}

/** Below the time that the plugin waits for `create`. */
const lookupMs = 8_000;
const maxNameServers = 3;
const maxFormerAddresses = 100;
/** They must fit into one label. */
const maxShortNames = 15;

export class UserContainers implements Caller, PodmanUser {
  readonly maxBytes = maxBytes;
  readonly reporter: PodmanReporter;
  /** The namespace of the container that is being attached. */
  attaching: string | undefined;
  readonly #podmanSocket: string;
  readonly #interfaces: ContainerInterfaces;
  readonly #budget: RequestBudget;
  readonly #names: UserContainersOptions['names'];
  /** One attach at a time, so that the limit holds. */
  readonly #mutex = new Mutex();
  #formerAddresses: readonly string[] = [];

  constructor(
    /** Its networks are empty once root has removed the user. */
    public admission: Admission,
    private readonly options: UserContainersOptions,
  ) {
    const { stateDir, names, root = '/', time, logger } = options;
    const file = noteFile(stateDir, `podman-standings-${admission.uid}`, logger);
    const decided = new ContainerStandings({ ...options, file });
    const standings = {
      keepOnly: decided.keepOnly.bind(decided),
      shareChanged: (changes?: ShareChanges | null) => decided.shareChanged(changes),
      labelsOf: (container: Standing) => ({
        ...decided.labelsOf(container),
        ...this.#keptShortNames(container),
      }),
    };
    const socket = join(root, podmanSocketOf(admission.uid));
    this.#podmanSocket = socket;
    this.#budget = new RequestBudget(time);
    this.#names = {
      expectServers: (netns) => names.expectServers(netns),
      useServers: (netns, servers) => names.useServers(netns, this.#usableServers(netns, servers)),
    };
    this.#interfaces = new ContainerInterfaces({ ...options, podmanSocket: socket, standings });
    const reported = { socket, standings, names: this.#names, user: this };
    this.reporter = new PodmanReporter({ ...options, ...reported });
  }

  get uid(): number {
    return this.admission.uid;
  }

  /** Nothing of the user runs, or will run at the next boot. */
  get isLoggedOut(): boolean {
    const { root = '/' } = this.options;
    return (
      !this.isPresent() && !existsSync(join(root, 'var/lib/systemd/linger', this.admission.user))
    );
  }

  isPresent(): boolean {
    return existsSync(join(this.options.root ?? '/', `run/user/${this.uid}`));
  }

  mayBeAsked(): boolean {
    return !this.#budget.isSpent() && this.isPresent();
  }

  fullName(name: string): string {
    return fullName(name, this.admission);
  }

  /** Podman serves `-p` itself, so its ports are left out. */
  confine(containers: readonly Container[]): Container[] {
    if (containers.length > maxListed)
      throw new Error(`${this.admission.user} has more than ${maxListed} containers`);
    return containers.map((container) => ({
      ...container,
      Names: [this.fullName(container.Names[0] ?? container.Id)],
      PodName: this.fullName(container.PodName),
      Labels: confinedLabels(container.Labels ?? {}, this.admission),
      Networks: container.Networks?.slice(0, 8).map((name) => name.slice(0, 64)),
      Ports: null,
    }));
  }

  connect({ describe }: ClusterSide): void {
    this.reporter.connect({
      describe: (description) => {
        this.#budget.spend();
        return describe(description);
      },
    });
  }

  async answer(call: RootlessCall, socket: Socket): Promise<object | undefined> {
    const { command, input } = call;
    if (command === 'teardown') {
      const key = this.#keyOf(readContainer(input, '', { isNew: false, isRootless: true }));
      for (const endpoint of await this.#interfaces.endpointsOf(key)) this.#noteFormer(endpoint);
      return void (await this.#interfaces.detach(key));
    }
    this.#budget.demand();
    // The id of a deleted account may go to another person.
    if ((await this.options.accountOf(this.uid)) !== this.admission.user)
      throw new SkeinError('forbidden', notAdmitted);
    if (command === 'create') return existingNetwork(input, (name) => this.#find(name));
    return this.#mutex.pass(() => this.#attach(call, socket));
  }

  /** The answer is the same whether or not another network exists. */
  #demandPermitted(network: string): void {
    if (!this.admission.networks.includes(network)) throw new SkeinError('forbidden', notAdmitted);
  }

  #find(name: string): Promise<EnrolledNetwork> {
    const { endpoints, time } = this.options;
    this.#demandPermitted(name);
    const limit = Deadline.after(lookupMs, () => time.monotonicMs());
    return endpoints.cluster.findNetwork(name, limit);
  }

  /**
   * `podman network reload` asks for the same addresses again. The container gets its kept ones.
   */
  #noteFormer({ addresses, mac }: ShareEndpoint): void {
    const all = [...this.#formerAddresses, mac, ...addresses.map(withoutPrefix)];
    this.#formerAddresses = all.slice(-maxFormerAddresses);
  }

  #keyOf(given: InterfaceSpec): InterfaceSpec {
    if (!/^[0-9a-f]{64}$/.test(given.containerId))
      throw new SkeinError('invalid_request', 'The id of the container is not one of Podman');
    return { ...given, uid: this.uid, containerId: this.fullName(given.containerId) };
  }

  async #attach({ id, input, isRepeated }: RootlessCall, socket: Socket): Promise<object> {
    const { endpoints, sandboxes, logger } = this.options;
    const given = readContainer(input, '', { isNew: true, isRootless: true });
    this.#demandPermitted(given.network);
    const isWanted = (): boolean =>
      !socket.destroyed && this.admission.networks.includes(given.network);
    await endpoints.cluster.demandConnected();
    const checked = await this.#checked(given);
    if (!isWanted()) throw new SkeinError('forbidden', notAdmitted);
    const netns = sandboxes.mountCallers(socket);
    if (netns === undefined)
      throw new SkeinError('forbidden', 'The network namespace of the container is not yours');
    this.attaching = netns;
    try {
      const spec = { ...checked, netns };
      if (isRepeated) await this.#interfaces.demandRepeatable(spec);
      const attached = await this.#interfaces.attach(spec, id, isWanted);
      if (attached === undefined || !isWanted()) {
        await this.#interfaces.detach(spec, id);
        throw new SkeinError('forbidden', notAdmitted);
      }
      const podman = { podmanSocket: this.#podmanSocket, maxBytes: maxBytes.inspection };
      await findNameServers({ ...podman, names: this.#names, logger }, { ...given, netns });
      return statusOf(spec, attached);
    } finally {
      this.attaching = undefined;
    }
  }

  /** Returns the interface as the user may have it, or throws the reason why the user may not. */
  async #checked(given: InterfaceSpec): Promise<InterfaceSpec> {
    const { endpoints } = this.options;
    const refusal = (message: string): SkeinError => new SkeinError('invalid_request', message);
    const key = this.#keyOf(given);
    const asked = [...given.addresses, ...(given.mac === undefined ? [] : [given.mac])];
    if (asked.some((address) => !this.#formerAddresses.includes(address.toLowerCase())))
      throw refusal(
        'A rootless container cannot choose its addresses: leave out --ip and --mac-address',
      );
    if (!sandboxSchema.shape.interface.safeParse(given.ifname).success)
      throw refusal('The name of the interface must have 1 to 15 of a–z 0–9 _ . -');
    const written = this.isPresent()
      ? await podmanLabels(this.#podmanSocket, given.containerId, maxBytes.list).catch(() => ({}))
      : {};
    const name = this.fullName(given.name ?? '');
    const labels = confinedLabels(written ?? {}, this.admission);
    if (labels[refusedLabel] !== undefined) throw new SkeinError('forbidden', labels[refusedLabel]);
    const { names: told } = endpointNames({ name, labels });
    // Podman adds the start of the id, and Compose the name of the service.
    const aliases = [...new Set(given.aliases.map((alias) => alias.toLowerCase()))]
      .filter((alias) => !isContainerId(alias) && alias !== told.service?.split('.')[0])
      .map((alias) => this.fullName(alias));

    const network = endpoints.network(given.network) ?? (await this.#find(given.network));
    await this.#makeRoom(network, { ...key, aliases });
    const taken = this.#takenIn(network.id);
    const isNew = !endpoints.hasRun(network.id, [{ name, id: key.containerId }]);
    if (isNew && labels[projectLabel] === undefined && taken.has(given.name?.toLowerCase())) {
      const message = `Somebody else has the name ${given.name} in network ${network.name}: choose another name`;
      throw new SkeinError('endpoint_name_taken', message);
    }
    const shortNames = shortNamesOf({ ...told, aliases }, (short) => !taken.has(short));
    return {
      ...key,
      addresses: [],
      mac: undefined,
      name,
      aliases,
      told,
      labels: { ...labels, ...shortNames },
    };
  }

  /** The user's stopped containers give their addresses up before a new one is refused. */
  async #makeRoom(network: Pick<EnrolledNetwork, 'id' | 'name' | 'subnets'>, key: InterfaceSpec) {
    const { endpoints } = this.options;
    const limit = containerLimit(this.admission, network);
    const isCounted = ({ id, networkId }: { id: string; networkId: string }): boolean =>
      uidOf(id) === this.uid && networkId === network.id;
    const replaced = await this.#interfaces.endpointsOf(key);
    const running = (await endpoints.list('')).filter(isCounted);
    const others = running.filter(({ id }) => !replaced.some((own) => own.id === id));
    if (others.length >= limit) {
      const message = `You have ${limit} containers in network ${network.name} on this host, which is the limit`;
      throw new SkeinError('limit_reached', message);
    }
    const aliases = [key, ...others.map(givenNames)].flatMap((names) => names.aliases);
    if (aliases.length > limit * aliasesPerContainer) {
      const message = `Your containers may have ${limit * aliasesPerContainer} aliases in network ${network.name} on this host`;
      throw new SkeinError('limit_reached', message);
    }
    const stopped = endpoints.stopped.filter(
      (use) => isCounted(use) && use.container?.id !== key.containerId,
    );
    for (const { id } of stopped.slice(limit - others.length - 1)) await endpoints.giveBack(id);
  }

  #takenIn(networkId: string): ReadonlySet<string | undefined> {
    const { side, stored } = this.options.endpoints;
    return namesOfOthers([...side.share().endpoints, ...stored], networkId, this.admission.user);
  }

  /**
   * A container gets its short names at its start. It loses one for good when root takes it (P16).
   */
  #keptShortNames(container: Standing): Record<string, string> {
    const { shortNames = [] } = this.options.endpoints.side.committed(container.endpointId) ?? {};
    const taken = shortNames.length === 0 ? undefined : this.#takenIn(container.networkId);
    return shortNamesOf(container, (short) => shortNames.includes(short) && !taken?.has(short));
  }

  /** Invariant (P10): the user's own name server could make a domain rule open any address. */
  #usableServers(netns: string, servers: readonly string[]): string[] {
    const { endpoints } = this.options;
    const own = endpoints.side.share().endpoints.filter(({ sandbox }) => sandbox?.netns === netns);
    const networks = own.map(({ networkId }) => endpoints.network(networkId) ?? {});
    if (networks.some((network) => hasPolicy(network) || hasSelectiveEgress(network))) return [];
    return servers.filter((server) => isIP(server)).slice(0, maxNameServers);
  }
}

function shortNamesOf(names: FullNames, isFree: (name: string) => boolean): Record<string, string> {
  const free = [...namesByShortForm(names).keys()].filter(
    (short) => short.length < 64 && isFree(short),
  );
  return free.length === 0 ? {} : { [shortNamesLabel]: free.slice(0, maxShortNames).join() };
}
