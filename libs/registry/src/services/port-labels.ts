// Publishes the ports that containers ask for with the label `skein.publish`, and deletes the ports
// of deleted networks. A service keeps the ports of its labels while it has containers, also
// stopped ones. It keeps them for a while longer unless a new container asks for them, so that
// clients are refused by the same hosts until it is back.

import { SkeinError } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import {
  chosenAliasesOf,
  formatPort,
  isOneOff,
  isSecondCopy,
  parsePorts,
  portsOverlap,
  projectOf,
  projectServiceName,
  publishLabel,
  serviceId,
  serviceNameOf,
  sharedNamesOf,
  splitServiceId,
  type PublishedPort,
} from '@skein/share';
import { append, every, Rounds, tryOr } from '@skein/basics';
import type { Needs } from '../needs';
import type { EndpointEntry, KnownService, NetworkEntry } from '../state/entries';
import { inChosenNetworks } from './label-networks';
import type { PortRecords } from './port-records';
import type { PortRefusals, Refusal } from './port-refusals';
import { areSamePorts, hasContainers, planPorts, type PortsChange } from './port-rules';

export interface PortLabelsOptions extends Needs<'view' | 'time' | 'logger'> {
  readonly records: PortRecords;
  readonly refusals: PortRefusals;
}

/** The endpoints that ask for ports of one service, the newest first. */
type Asking = readonly EndpointEntry[];

/** What a plan has refused. */
interface Refused {
  /** The reasons, for users. */
  readonly faults: string[];
  readonly refusals: Refusal[];
}

const nothingRefused = (): Refused => ({ faults: [], refusals: [] });

export const keepIdlePortsMs = 24 * 3_600_000;
/** Changes within this time are handled together. */
const pauseMs = { from: 100, to: 100 };
/** For expiry, and after a failure. */
const intervalMs = 5_000;
const writeTimeoutMs = 5_000;
/** Enough for two services that swap their ports, and for a port that moves to another name. */
const maxPasses = 3;

export class PortLabels {
  #faults: ReadonlyMap<string, readonly string[]> = new Map();
  #cancels: (() => void)[] = [];
  readonly #rounds: Rounds;

  constructor(private readonly options: PortLabelsOptions) {
    this.#rounds = new Rounds(() => this.settle(), { time: options.time, pauseMs });
  }

  start(): void {
    const { view, time } = this.options;
    this.#cancels = [
      view.onChange(() => this.#schedule()),
      every(time, intervalMs, () => this.#schedule()),
    ];
    this.#schedule();
  }

  stop(): void {
    for (const cancel of this.#cancels.splice(0)) cancel();
    void this.#rounds.stop();
  }

  /** Why labels have no effect, by the id of their service. */
  get faults(): ReadonlyMap<string, readonly string[]> {
    return this.#faults;
  }

  /** Why labels of the service have no effect. */
  faultsOf(id: string): readonly string[] {
    return this.#faults.get(id) ?? [];
  }

  /** The endpoints whose labels ask for ports, by the id of their service. `compose run` copies the label, but publishes no ports. */
  asking(): Map<string, Asking> {
    const asking = new Map<string, EndpointEntry[]>();
    const { view } = this.options;
    const labeled = view
      .endpointsWithPublishLabel()
      .filter((endpoint) => !isOneOff(endpoint) && !isSecondCopy(endpoint));
    const all = inChosenNetworks(view.state, labeled, (endpoint) => portsOfLabels([endpoint]));
    all.sort((a, b) => b.created.at - a.created.at || (a.id < b.id ? -1 : 1));
    const ids = new Map<string, string>();
    for (const endpoint of all) {
      const { networkId } = endpoint;
      const [service, project] = [this.#serviceOf(endpoint), projectOf(endpoint)];
      if (service === undefined) continue;
      const key = `${networkId} ${service} ${project}`;
      const id = ids.get(key) ?? serviceId(networkId, this.#nameFor(networkId, service, project));
      ids.set(key, id);
      append(asking, id, endpoint);
    }
    return asking;
  }

  /** Brings the records in line with the labels. Never rejects. */
  async settle(): Promise<void> {
    const { view, refusals, logger } = this.options;
    // The store may lack running containers.
    if (view.isRestored) return;
    try {
      await refusals.load();
      // A port counts as taken only when its holder has had the chance to give it up.
      let pass = await this.#pass();
      for (let count = 1; pass.hasChanged && count < maxPasses; count += 1)
        pass = await this.#pass();
      for (const [id, { faults }] of pass.refused) {
        for (const fault of faults.filter((text) => !this.faultsOf(id).includes(text)))
          logger.warn({ service: id, fault }, 'refused a port that a label asks for');
      }
      this.#faults = new Map([...pass.refused].map(([id, { faults }]) => [id, faults]));
      await refusals.replace(
        [...pass.refused.values()].flatMap((refused) => refused.refusals),
        (id) => [...view.state.allKept()].some(({ container }) => container?.id === id),
      );
    } catch (thrown) {
      logger.failed('update published ports', { error: String(thrown) });
    }
  }

  async #pass(): Promise<{ hasChanged: boolean; refused: Map<string, Refused> }> {
    const { view, records, time } = this.options;
    let asking = this.asking();
    let hasChanged = false;
    const refusedById = new Map<string, Refused>();
    // Published services first: one may give up a port that another asks for.
    const ids = new Set([
      ...[...view.state.publishedServices()].map(({ id }) => id),
      ...asking.keys(),
    ]);
    for (const id of ids) {
      const refused = nothingRefused();
      if (this.#plan(id, asking, refused).length > 0) {
        const deadline = Deadline.after(writeTimeoutMs, () => time.monotonicMs());
        const host = asking.get(id)?.[0]?.host;
        const author = host === undefined ? undefined : ({ kind: 'host', name: host } as const);
        const context = { requestId: 'publish-label', subject: publishLabel, deadline, author };
        // A container may start during a write. With the old list, its ports would be closed.
        await records.change(() => this.#plan(id, this.asking(), nothingRefused()), context);
        asking = this.asking();
        hasChanged = true;
      }
      if (refused.faults.length > 0) refusedById.set(id, refused);
    }
    return { hasChanged, refused: refusedById };
  }

  #schedule(): void {
    const { view } = this.options;
    const hasPorts = view.state.publishedServices().size + this.#faults.size > 0;
    if (hasPorts || view.hasPublishLabels || this.#rounds.isRunning) this.#rounds.wake();
  }

  /**
   * Returns the service that gets the container's ports. A port that moves resets its connections.
   * So it stays where it is, and prefers an alias, which outlives a name with a version in it.
   */
  #serviceOf(endpoint: EndpointEntry): string | undefined {
    const { networkId, name, aliases, engine, container } = endpoint;
    const service = serviceNameOf(endpoint);
    if (service !== undefined) return service;
    const services = this.options.view.state.servicesOf(networkId);
    const hasPorts = (each: string): boolean =>
      services.get(each)?.published?.ports.some(({ fromLabel }) => fromLabel) === true;
    const held = aliases.filter((alias) => services.get(alias)?.members.size);
    const shared = [...sharedNamesOf(endpoint), ...held].sort();
    const chosen = chosenAliasesOf(endpoint);
    const settled = shared.find(hasPorts) ?? shared[0] ?? [...chosen, name].find(hasPorts);
    // Docker tells the labels of a container before its start, and the aliases only afterwards.
    const mayGetAliases =
      engine !== undefined && container === undefined && endpoint.unready === 'starting';
    return settled ?? (mayGetAliases ? undefined : (chosen[0] ?? name));
  }

  /**
   * A project's ports get a name of their own when containers of others share the service, as by
   * an alias. They keep that, so that their connections are not cut twice.
   */
  #nameFor(networkId: string, service: string, project: string): string {
    const services = this.options.view.state.servicesOf(networkId);
    const own = projectServiceName(service, project);
    const hasMoved = services
      .get(own)
      ?.published?.ports.some(({ ofService }) => ofService === service);
    const known = services.get(service);
    const isOfOthers = known?.published?.ports.some(
      (port) => (port.project ?? project) !== project,
    );
    const isKeptForOthers = known !== undefined && isOfOthers && hasContainers(known);
    return hasMoved || isKeptForOthers || hasOtherProjects(known, project) ? own : service;
  }

  /** Empty if nothing changes. Adds the ports that the service does not get to `refused`. */
  #plan(id: string, asking: ReadonlyMap<string, Asking>, refused: Refused): PortsChange[] {
    const { view } = this.options;
    const [networkId, name] = splitServiceId(id);
    const network = view.state.network(networkId);
    const service = view.state.servicesOf(networkId).get(name);
    const { ports: known = [], idleSince } = service?.published ?? {};
    if (network === undefined) return [{ networkId, name, ports: [] }];
    const requested = known.filter(({ fromLabel }) => !fromLabel);
    const endpoints = asking.get(id) ?? [];
    const [newest] = endpoints;
    if (newest === undefined) return service === undefined ? [] : this.#planUnasked(service);
    const [project, asked] = [projectOf(newest), this.#serviceOf(newest) ?? name];
    const owner = { project, ...(asked !== name && { ofService: asked }) };
    const labeled = portsOfLabels(endpoints);
    // A mistake in the label of a new container must not close the ports of the service.
    const former = known.filter((port) => port.fromLabel && (port.project ?? project) === project);
    const wanted = (labeled.length > 0 ? labeled : former).map((port) => ({ ...port, ...owner }));
    const free = wanted.filter((port) => {
      const held = requested.find((each) => portsOverlap(each, port));
      if (held !== undefined && formatPort(held) !== formatPort(port)) {
        refused.faults.push(
          `Port ${formatPort(port)} is taken: the service has ${formatPort(held)}`,
        );
      }
      return held === undefined;
    });
    if (idleSince === undefined && areSamePorts(known, [...requested, ...free])) return [];
    const ports = [...requested];
    for (const port of free) {
      const isHeld = former.some((held) => formatPort(held) === formatPort(port));
      const askers = isHeld ? [] : askersOf(port, endpoints);
      const refusal = this.#refusalOf(network, name, [...ports, port], port, askers);
      if (refusal === undefined) ports.push(port);
      else {
        refused.faults.push(...refusal.faults);
        refused.refusals.push(...refusal.refusals);
      }
    }
    return idleSince === undefined && areSamePorts(known, ports)
      ? []
      : planPorts(view.state, network, name, ports);
  }

  /** Plans the ports of a service for which no running container asks. */
  #planUnasked(service: KnownService): PortsChange[] {
    const { view, time } = this.options;
    const { networkId, name, published: { ports: known = [], idleSince } = {} } = service;
    const requested = known.filter(({ fromLabel }) => !fromLabel);
    const labeled = known.filter(({ fromLabel }) => fromLabel);
    if (labeled[0] === undefined) return [];
    const { project, ofService } = labeled[0];
    const closed = { networkId, name, ports: requested };
    const isRunning = service.describe().backends.some(({ reason }) => reason !== 'second_copy');
    const isStopped = !isRunning && service.stoppedBackends().length > 0;
    // These ports would keep the others from being backends of their own service. They move in
    // one step, so that the others cannot take them in between.
    if (project !== undefined && ofService === undefined && hasOtherProjects(service, project)) {
      if (!isRunning && !isStopped) return [closed];
      const own = projectServiceName(name, project);
      const there = view.state.servicesOf(networkId).get(own)?.published?.ports ?? [];
      const moved = labeled.map((port) => ({ ...port, ofService: name }));
      return [closed, { networkId, name: own, ports: [...there, ...moved] }];
    }
    if (service.endpointsOf(ofService).some(hasLostLabels)) return [];
    if (isRunning) return [closed];
    if (isStopped) return idleSince === undefined ? [] : [{ networkId, name, ports: known }];
    if (idleSince === undefined)
      return [{ networkId, name, ports: known, idleSince: time.wallMs() }];
    return time.wallMs() - idleSince < keepIdlePortsMs ? [] : [closed];
  }

  /** Undefined if the service may have these ports, of which `port` is the last. */
  #refusalOf(
    network: NetworkEntry,
    name: string,
    ports: readonly PublishedPort[],
    port: PublishedPort,
    askers: Asking,
  ): Refused | undefined {
    const { view, refusals } = this.options;
    const wishes = askers.map(({ id, container }) => ({ askerId: container?.id ?? id, port }));
    try {
      planPorts(view.state, network, name, ports);
    } catch (thrown) {
      const { code, message, facts } = SkeinError.from(thrown);
      const isHolderStopped = facts['isStopped'] === true;
      const taken = wishes.filter((wish) => code === 'port_taken' || refusals.isFinal(wish));
      return { faults: [message], refusals: taken.map((wish) => ({ ...wish, isHolderStopped })) };
    }
    // Docker tells the labels of a container before its id, and it may be a refused one.
    const areUnknown = askers.every(
      ({ container, unready }) => !container && unready === 'starting',
    );
    if (askers.length > 0 && areUnknown && refusals.hasAnyFor(port)) return nothingRefused();
    if (wishes.length === 0 || wishes.some((wish) => !refusals.isFinal(wish))) return undefined;
    const fault = `Port ${formatPort(port)} was taken when ${askers[0]?.name} first asked for it. If it is meant for this service, create the container again`;
    return { faults: [fault], refusals: wishes };
  }
}

/** Reads each label once, since replicas share theirs. */
function askersOf(port: PublishedPort, endpoints: Asking): Asking {
  const samples = new Map(endpoints.map((endpoint) => [endpoint.labels[publishLabel], endpoint]));
  for (const [text, sample] of samples) {
    if (!portsOfLabels([sample]).some((own) => formatPort(own) === formatPort(port)))
      samples.delete(text);
  }
  return endpoints.filter(({ labels }) => samples.has(labels[publishLabel]));
}

function hasOtherProjects(service: KnownService | undefined, project: string): boolean {
  const endpoints = service?.endpointsOf() ?? [];
  return endpoints.some((member) => projectOf(member) !== project && !hasLostLabels(member));
}

/** A restore takes the endpoints that its backup lacks from their hosts, without labels. */
function hasLostLabels({ created, labels }: EndpointEntry): boolean {
  return created.request === 'restore' && Object.keys(labels).length === 0;
}

/** Where labels differ, as in a redeploy, the newest container decides. `faultsOfLabels` reports those that cannot be read. */
export function portsOfLabels(endpoints: Asking): PublishedPort[] {
  const ports: PublishedPort[] = [];
  for (const text of new Set(endpoints.map(({ labels }) => labels[publishLabel] ?? ''))) {
    for (const port of tryOr(() => parsePorts(text), [])) {
      if (!ports.some((other) => portsOverlap(other, port)))
        ports.push({ ...port, fromLabel: true });
    }
  }
  return ports;
}
