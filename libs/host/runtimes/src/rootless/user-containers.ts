// The containers of one rootless user: checks each call of the user's Podman against what root has
// permitted, and then attaches and reports with the same classes as for root's Podman.

import { existsSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { join } from 'node:path';
import type { ShareChanges } from '@skein/agent';
import { Mutex } from '@skein/basics';
import { SkeinError, type EnrolledNetwork, type ShareEndpoint } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { podmanSocketOf } from '@skein/machine';
import { Deadline } from '@skein/messaging';
import type { UserSandboxes } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import { hasPolicy, hasSelectiveEgress } from '@skein/share';
import { refusedLabel, sandboxSchema } from '@skein/share';
import { givenNames, type Admission } from '@skein/share';
import { lookupMs } from '../cni/cni-plugin';
import { ContainerInterfaces, type InterfaceSpec } from '../cni/container-interfaces';
import { uidOf } from '../cni/endpoint-ids';
import type { Labels } from '../containers/container';
import { endpointNames } from '../containers/container-names';
import { causeOfCode } from '../containers/starts/start-plan';
import type { Needs } from '../needs';
import { existingNetwork, hostPortRanges, readContainer, statusOf } from '../podman/netavark-call';
import { PodmanLink } from '../podman/podman-link';
import { podmanId } from '../podman/start-errors';
import { notAdmitted, type Caller } from './call-socket';
import {
  confinedAliases,
  confinedLabels,
  fullName,
  permitsPorts,
  refusedPortText,
} from './confinement';
import type { RootlessCall } from './protocol';
import { aliasesPerContainer, containerLimit, maxListed } from './user-limits';
import { ReadBudget, RequestBudget } from './user-limits';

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

const maxNameServers = 3;
const maxFormerAddresses = 100;

export class UserContainers implements Caller {
  readonly podman: PodmanLink;
  /** The namespace of the container that is being attached. */
  attaching: string | undefined;
  readonly #interfaces: ContainerInterfaces;
  readonly #budget: RequestBudget;
  /** One attach at a time, so that the limit holds. */
  readonly #mutex = new Mutex();
  #formerAddresses: readonly string[] = [];
  /** The servers of `--dns`, by the namespace of their container. */
  readonly #nameServers = new Map<string, readonly string[]>();

  constructor(
    /** Its networks are empty once root has removed the user. */
    public admission: Admission,
    private readonly options: UserContainersOptions,
  ) {
    const { hostId, endpoints, stateDir, names, searchDomains, root = '/', time, logger } = options;
    const { uid, user } = admission;
    this.#budget = new RequestBudget(time);
    const podman = (this.podman = new PodmanLink({
      socket: join(root, podmanSocketOf(uid)),
      names: {
        useBridges: () => undefined,
        expectServers: (netns) => names.expectServers(netns),
        useServers: (netns, servers) => this.#useServers(netns, servers),
      },
      rootless: {
        user: { uid, maxContainers: maxListed, isPresent: () => this.isPresent() },
        confinement: {
          user,
          name: (name) => this.fullName(name),
          labels: (labels) => confinedLabels(labels, this.admission),
          aliases: (aliases, labels) => confinedAliases(aliases, labels, this.admission),
        },
        limits: new ReadBudget(time),
        describe: async (description) => {
          await this.#budget.wait();
          return endpoints.side.describe(description);
        },
      },
      hostId,
      endpoints,
      stateDir,
      time,
      logger,
    }));
    const ofHost = { hostId, endpoints, searchDomains, time, logger };
    this.#interfaces = new ContainerInterfaces({ ...ofHost, podman });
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

  fullName(name: string): string {
    return fullName(name, this.admission);
  }

  /** A network that gets a policy takes the user's name servers away. */
  shareChanged(changes: ShareChanges | null): void {
    this.podman.shareChanged(changes);
    if (changes === null) for (const known of this.#nameServers) this.#useServers(...known);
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
    if (!podmanId.test(given.containerId))
      throw new SkeinError('invalid_request', 'The id of the container is not one of Podman');
    return { ...given, uid: this.uid, containerId: this.fullName(given.containerId) };
  }

  async #attach(call: RootlessCall, socket: Socket): Promise<object> {
    const given = readContainer(call.input, '', { isNew: true, isRootless: true });
    this.#demandPermitted(given.network);
    try {
      return await this.#attachPermitted(given, call, socket);
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      // A user's own mistakes are no problems of the host.
      if (causeOfCode(code) === 'outage')
        this.podman.refused(given.containerId, `${code}: ${message}`);
      throw thrown;
    }
  }

  async #attachPermitted(
    given: InterfaceSpec,
    { id, isRepeated, input }: RootlessCall,
    socket: Socket,
  ): Promise<object> {
    const { endpoints, sandboxes } = this.options;
    const isWanted = (): boolean =>
      !socket.destroyed && this.admission.networks.includes(given.network);
    await endpoints.cluster.demandConnected();
    await this.#demandPermittedPorts(given.network, input);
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
      await this.podman.attached(spec);
      return statusOf(spec, attached);
    } finally {
      this.attaching = undefined;
    }
  }

  /** Podman serves the ports of `-p` inside the container, where no rule sees their clients. */
  async #demandPermittedPorts(name: string, input: string): Promise<void> {
    const unpermitted = hostPortRanges(input).find(
      ({ first, count }) => !permitsPorts(this.admission, first, count),
    );
    if (unpermitted === undefined) return;
    const { policy } = this.options.endpoints.network(name) ?? (await this.#find(name));
    if (policy === 'deny')
      throw new SkeinError('forbidden', refusedPortText(name, unpermitted.first));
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
    const written: Labels = (await this.podman.labelsOf(given.containerId).catch(() => ({}))) ?? {};
    const name = this.fullName(given.name ?? '');
    const labels = confinedLabels(written, this.admission);
    if (labels[refusedLabel] !== undefined) throw new SkeinError('forbidden', labels[refusedLabel]);
    const confined = confinedAliases(given.aliases, written, this.admission);
    const { names: told } = endpointNames({ name, labels, aliases: confined });
    const { aliases } = told;

    const network = endpoints.network(given.network) ?? (await this.#find(given.network));
    await this.#makeRoom(network, { ...key, aliases });
    return { ...key, addresses: [], mac: undefined, name, aliases, told, labels };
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

  /** Invariant (P10): the user's own name server could make a domain rule open any address. */
  #useServers(netns: string, given: readonly string[]): void {
    const { endpoints, names } = this.options;
    const servers = given.filter((server) => isIP(server)).slice(0, maxNameServers);
    const own = endpoints.side.share().endpoints.filter(({ sandbox }) => sandbox?.netns === netns);
    if (own.length > 0 && servers.length > 0) this.#nameServers.set(netns, servers);
    else this.#nameServers.delete(netns);
    const networks = own.map(({ networkId }) => endpoints.network(networkId) ?? {});
    const hasRules = networks.some((network) => hasPolicy(network) || hasSelectiveEgress(network));
    names.useServers(netns, hasRules ? [] : servers);
  }
}
