// Attaches and detaches the interfaces of containers, with their names, for the runtimes that start
// the plugin's script.

import {
  noLimit,
  UsedIdError,
  type AttachRequest,
  type CommittedEndpoint,
  type KnownContainer,
  type TimeLimit,
} from '@skein/agent';
import {
  newEndpointNameSchema,
  SkeinError,
  type ContainerReference,
  type EndpointDescription,
  type ShareEndpoint,
} from '@skein/contracts';
import { address, cidr, contains, withoutPrefix } from '@skein/ip';
import { nameserversFor, resolverAddress, searchDomain } from '@skein/names';
import { chosenAliasesOf, hasPolicy, hasSelectiveEgress } from '@skein/share';
import type { Labels } from '../containers/container';
import { skeinLabels } from '../containers/container-labels';
import { endpointNames, type EndpointNames } from '../containers/container-names';
import { portLabels, type PublishedPort } from '../containers/published-ports';
import type { Needs } from '../needs';
import { defaultName, idOf, idPrefixes, type InterfaceKey } from './endpoint-ids';
import { hasInterface } from './sandbox-checks';
import { reportWayOut } from './way-out';

/** Podman, which may be the runtime behind a call of netavark or of CNI. */
export interface AskableRuntime {
  readonly isListening: boolean;
  /** Returns the labels of a container that is starting, or undefined if it is not Podman's. */
  labelsOf(containerId: string): Promise<Labels | undefined>;
  attached(spec: InterfaceSpec): Promise<void>;
  /** The error begins with its code. */
  refused(containerId: string, error: string): void;
}

export interface InterfaceSpec extends InterfaceKey {
  readonly runtime: ContainerReference['runtime'];
  /** Path of the container's network namespace. */
  readonly netns: string;
  /** Name or id of the Skein network. */
  readonly network: string;
  readonly name: string | undefined;
  readonly aliases: readonly string[];
  /** Only Nomad passes the name of a service with the call. */
  readonly service?: string | undefined;
  readonly addresses: readonly string[];
  readonly mac: string | undefined;
  readonly ports: readonly PublishedPort[];
  /** Podman passes none: the reporter sends them. */
  readonly labels?: Readonly<Record<string, string>>;
  /** What Podman has told about the container. Absent: it is asked if need be. */
  readonly told?: EndpointNames;
}

export interface AttachedInterface {
  /** With prefix lengths. */
  readonly addresses: readonly string[];
  /** The gateway of each address's subnet. */
  readonly gateways: readonly (string | undefined)[];
  /** The gateways of its default routes. */
  readonly defaultGateways: readonly string[];
  readonly mac: string;
  readonly mtu: number;
  readonly dns: { readonly nameservers: readonly string[]; readonly search: readonly string[] };
}

export interface ContainerInterfacesOptions extends Needs<
  'hostId' | 'endpoints' | 'time' | 'logger'
> {
  /** The DNS search domains of the host. */
  readonly searchDomains?: () => readonly string[];
  readonly podman?: AskableRuntime | undefined;
}

/** Must be shorter than the time that the plugin's script waits for an attach. */
const callLimitMs = 50_000;
/** How long the registry waits until the hosts of the network have programmed a change. */
const programWaitMs = 5_000;
const maxAliases = 16;

export class ContainerInterfaces {
  /** The last call for each interface, by the start of the endpoint's id. The next call for the interface waits for it. */
  readonly #lastCalls = new Map<string, Promise<unknown>>();

  constructor(private readonly options: ContainerInterfacesOptions) {}

  /**
   * Repeating it with the same `callId` returns the same interface. Undefined if `isWanted` says that the caller has ended. Then nothing
   * stays attached.
   */
  attach(
    spec: InterfaceSpec,
    callId: string,
    isWanted: () => boolean,
  ): Promise<AttachedInterface | undefined> {
    return this.#inOrder(spec, () => this.#attach(spec, idOf(spec, callId), isWanted));
  }

  /**
   * Refuses an attach that an earlier run of the agent has begun, if only a manager knows its
   * outcome. The store may have another address for its id, so other hosts would refuse a spare.
   */
  async demandRepeatable(spec: InterfaceSpec): Promise<void> {
    const { endpoints } = this.options;
    if ((await this.endpointsOf(spec)).length > 0 || endpoints.cluster.hasManager) return;
    const networkId = endpoints.network(spec.network)?.id ?? '';
    if (endpoints.hasRun(networkId, [this.containerOf(spec)])) return;
    const message = 'The agent has restarted during the start of this container: start it again';
    throw new SkeinError('unavailable', message);
  }

  /**
   * Detaches the interface, or only what the call `callId` has attached. Also succeeds if nothing is attached any more, and needs no
   * manager.
   */
  detach(key: InterfaceKey, callId = ''): Promise<void> {
    const { endpoints } = this.options;
    return this.#inOrder(key, async () => {
      // A host without a share detaches nothing now. The search for leftovers finds the endpoint
      // later.
      await endpoints.cluster.demandConnected().catch(() => undefined);
      if (!endpoints.cluster.isConnected) return;
      for (const { id, networkId } of await this.endpointsOf(key)) {
        if (id.startsWith(idOf(key, callId))) await this.#detach(id, networkId, noLimit);
      }
    });
  }

  #inOrder<T>(key: InterfaceKey, call: () => Promise<T>): Promise<T> {
    const prefix = idPrefixes(key).ofInterface;
    const earlier = this.#lastCalls.get(prefix) ?? Promise.resolve();
    const result = earlier.then(call, call);
    const forget = (): void => {
      if (this.#lastCalls.get(prefix) === result) this.#lastCalls.delete(prefix);
    };
    this.#lastCalls.set(prefix, result);
    result.then(forget, forget);
    return result;
  }

  /** The identity by which the host recognizes the container when it starts again. Podman names the interface of a pod after the pod. */
  containerOf({ name, containerId: id, runtime }: InterfaceSpec): KnownContainer {
    const isListed = runtime === 'podman' && this.options.podman?.isListening === true;
    return { name: name ?? id, id, ...(isListed && { isListed }) };
  }

  endpointsOf(key: InterfaceKey): Promise<ShareEndpoint[]> {
    return this.options.endpoints.list(idPrefixes(key).ofInterface);
  }

  /** Detaches all other interfaces of the configuration. The list is valid only while `isCurrent`: afterwards, the runtime starts containers again. */
  async keepOnly(
    configName: string,
    kept: readonly InterfaceKey[],
    isCurrent: () => boolean,
  ): Promise<void> {
    const prefixes = new Set(kept.map((key) => idPrefixes(key).ofInterface));
    const { ofConfig } = idPrefixes({ configName, containerId: '', ifname: '' });
    const attached = await this.options.endpoints.list(ofConfig);
    if (!isCurrent()) return;
    for (const { id, networkId } of attached) {
      const prefix = id.slice(0, id.lastIndexOf('-') + 1);
      if (!prefixes.has(prefix) && !this.#lastCalls.has(prefix)) await this.#detach(id, networkId);
    }
  }

  async #attach(
    spec: InterfaceSpec,
    endpointId: string,
    isWanted: () => boolean,
  ): Promise<AttachedInterface | undefined> {
    const { runtime, containerId, netns, ifname, network, mac, addresses } = spec;
    /** After a refusal the id cannot be used again, so the attempt without names has another one. */
    const ids = { named: endpointId, unnamed: `${endpointId}u` };
    const detachOwn = async (): Promise<void> => {
      for (const id of Object.values(ids)) await this.#detach(id, network, noLimit);
    };
    if (!isWanted()) {
      // An earlier run of the agent may have begun the call.
      await detachOwn();
      return undefined;
    }
    await this.options.endpoints.cluster.demandConnected();
    const known = await this.endpointsOf(spec);
    const others = known.filter(({ id }) => !Object.values(ids).includes(id));
    if (others.some(({ sandbox }) => sandbox?.netns === netns)) {
      const message = `${ifname} is attached already and must be detached first`;
      throw new SkeinError('endpoint_attached', message);
    }
    for (const { id, networkId } of others) await this.#detach(id, networkId);
    // A repeated call finds its own interface.
    if (others.length === known.length && (await hasInterface(netns, ifname))) {
      const message = `${netns} already has an interface ${ifname}: choose another name`;
      throw new SkeinError('invalid_request', message, { field: 'interface' });
    }
    const found = spec.told ?? (await this.#lookUpIfNeeded(spec));
    // Invariant (P16): Podman makes the service an alias, which all projects would share.
    const aliases = (found ?? spec).aliases.filter(
      (alias) => alias.toLowerCase() !== found?.service,
    );
    const withoutService = { ...spec, aliases };
    const request = {
      network,
      waitMs: programWaitMs,
      container: { runtime, id: containerId },
      sandbox: { netns, interface: ifname },
      labels: { ...found?.labels, ...skeinLabels(spec.labels ?? {}), ...portLabels(spec.ports) },
      containers: [this.containerOf(spec)],
      ...(addresses.length > 0 && { addresses: [...addresses] }),
      ...(mac === undefined ? {} : { mac: mac.toLowerCase() }),
    };
    const ask = (more: { endpointId: string; name?: string; aliases?: string[] }) =>
      this.#plug({ ...request, name: defaultName(more.endpointId), ...more }, isWanted);
    try {
      const isUnnamed = known.some(({ id }) => id === ids.unnamed);
      const endpoint = await (isUnnamed
        ? ask({ endpointId: ids.unnamed })
        : ask({ endpointId: ids.named, ...usableNames(withoutService) }).catch(
            (thrown: unknown) => {
              const isNameTaken = SkeinError.from(thrown).code === 'endpoint_name_taken';
              if (!isNameTaken && !(thrown instanceof UsedIdError)) throw thrown;
              return ask({ endpointId: ids.unnamed });
            },
          ));
      if (endpoint.id === ids.unnamed) await this.#shareNames(withoutService, ids.unnamed);
      await this.#admit(endpoint, spec, { given: request.labels, found }, isWanted);
      await reportWayOut(this.options, endpoint, spec);
      return this.#describe(endpoint, runtime);
    } catch (thrown) {
      await detachOwn().catch(() => undefined);
      if (!isWanted()) return undefined;
      throw thrown;
    }
  }

  /** The lookup reads Podman's journal, which is slow for an old container. */
  async #lookUpIfNeeded(spec: InterfaceSpec): Promise<EndpointNames | undefined> {
    const { endpoints } = this.options;
    const hasAlias = chosenAliasesOf({ aliases: usableNames(spec).aliases }).length > 0;
    const stopped = endpoints.idleContainers(endpoints.network(spec.network)?.id ?? '');
    const isNew = spec.runtime === 'podman' && stopped.every(({ id }) => id !== spec.containerId);
    return hasAlias || isNew ? this.#lookUp(spec).catch(() => undefined) : undefined;
  }

  /** Undefined if Podman cannot be asked, or does not know the container. */
  async #lookUp(spec: InterfaceSpec): Promise<EndpointNames | undefined> {
    const { containerId, name = '' } = spec;
    const labels = await this.options.podman?.labelsOf(containerId);
    // A configuration for CNI may ask for no aliases.
    const aliases = spec.aliases.length > 0 ? spec.aliases : undefined;
    return labels && endpointNames({ name, labels, aliases }).names;
  }

  #admit(
    endpoint: CommittedEndpoint,
    spec: InterfaceSpec,
    { given, found }: { given: Record<string, string>; found: EndpointNames | undefined },
    isWanted: () => boolean,
  ): Promise<void> {
    const { endpoints } = this.options;
    const { runtime, service } = spec;
    const network = endpoints.network(endpoint.networkId) ?? {};
    const hasRules = hasPolicy(network) || hasSelectiveEgress(network);
    const find = async (): Promise<EndpointDescription | undefined> => {
      if (service !== undefined) return { service };
      const names = found ?? (hasRules ? await this.#lookUp(spec) : undefined);
      const { name } = usableNames(spec);
      if (names === undefined) return runtime === 'podman' ? { name } : undefined;
      const aliases = found?.service === undefined ? undefined : names.aliases;
      return { name, service: names.service, labels: { ...names.labels, ...given }, aliases };
    };
    const isAwaited = hasRules || (service ?? found?.service) !== undefined;
    const start = { endpoint, runtime, find, isAwaited };
    return endpoints.admission.admit(start, this.#withinLimit(isWanted));
  }

  /** An attach is refused if another endpoint has one of its names. A description shares them with that endpoint. */
  async #shareNames(spec: InterfaceSpec, endpointId: string): Promise<void> {
    const { hostId: host, endpoints, logger } = this.options;
    const request = { host, network: spec.network, endpointId, ...usableNames(spec) };
    const taken = await endpoints.describe(request);
    if (!taken.some(({ name }) => name === request.name)) return;
    const facts = { container: spec.containerId, taken };
    logger.warn(facts, 'another endpoint has the name of a container too');
  }

  #describe(
    { networkId, addresses, mac }: CommittedEndpoint,
    runtime: InterfaceSpec['runtime'],
  ): AttachedInterface {
    const network = this.options.endpoints.network(networkId);
    const subnets = network?.subnets ?? [];
    const gateways = addresses.map((prefixed) => {
      const own = address(withoutPrefix(prefixed));
      return subnets.find((subnet) => contains(cidr(subnet.cidr), own))?.gateway;
    });
    const own = gateways.filter((text) => text !== undefined);
    const gateway = own.find((text) => !text.includes(':')) ?? own[0] ?? resolverAddress;
    // With netavark, Podman leaves out the host's search domains if a network has one.
    const ofHost = runtime === 'podman' ? (this.options.searchDomains?.() ?? []) : [];
    const dns = { nameservers: nameserversFor(gateway), search: [searchDomain, ...ofHost] };
    const defaultGateways = network?.outbound === true && !network.internal ? own : [];
    return { addresses, gateways, defaultGateways, mac, mtu: network?.mtu ?? 0, dns };
  }

  async #plug(request: AttachRequest, isWanted: () => boolean): Promise<CommittedEndpoint> {
    const { endpoints } = this.options;
    const limit = this.#withinLimit(isWanted);
    const endpoint = await endpoints.attach(request, limit);
    await endpoints.waitUntilPlugged(request, limit);
    return endpoint;
  }

  #detach(
    endpointId: string,
    network: string,
    limit: TimeLimit = this.#withinLimit(() => true),
  ): Promise<void> {
    return this.options.endpoints.detach({ endpointId, network, waitMs: programWaitMs }, limit);
  }

  #withinLimit(isWanted: () => boolean): TimeLimit {
    const { time } = this.options;
    const endMs = time.monotonicMs() + callLimitMs;
    return { remainingMs: () => (isWanted() ? endMs - time.monotonicMs() : 0) };
  }
}

/** Runtimes allow names that cannot be resolved. */
function usableNames({ name, aliases }: InterfaceSpec): { name?: string; aliases: string[] } {
  const usable = (text: unknown): string | undefined => newEndpointNameSchema.safeParse(text).data;
  const own = usable(name);
  const others = new Set(
    aliases.flatMap((alias) => usable(alias) ?? []).filter((alias) => alias !== own),
  );
  const kept = [...others].slice(0, maxAliases);
  return own === undefined ? { aliases: kept } : { name: own, aliases: kept };
}
