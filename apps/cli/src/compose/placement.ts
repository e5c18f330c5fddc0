// Decides on which hosts each service runs: where its label says, and otherwise where it is.
// It refuses what would lose data, or cut services off from each other. Pure.

import { listed } from '@skein/basics';
import type { EndpointView, HostView } from '@skein/contracts';
import { allHosts, isAdmittedBy, labeledHostsOf, projectSuffix } from '@skein/share';
import { replicasIn } from './container';
import { composeNeeded } from './logins';
import { bindsOf, findService, isSkeinDriver, isWithin, ownersOf, volumesOf } from './model';
import type { Model, Service } from './model';
import { refusal } from './refusal';
import type { HostDetails, HostSurvey } from './survey';

export type ClusterHost = Pick<
  HostView,
  'id' | 'name' | 'labels' | 'trustedLabels' | 'isDraining' | 'version'
>;

export interface PlacementFacts {
  readonly model: Model;
  readonly cluster: readonly ClusterHost[];
  /** The ids of the hosts with a login, also those without Compose. */
  readonly reached: readonly string[];
  /** Of the hosts with Compose, in the order of their logins. */
  readonly surveys: readonly HostSurvey[];
  /** Only of the hosts that have had the project. */
  readonly sourcesOn: (host: string) => HostDetails['sources'] | undefined;
  /** Whether a path of the model has files that Skein copies. */
  readonly isCopied: (path: string) => boolean;
  readonly endpoints: readonly Pick<EndpointView, 'host' | 'network' | 'placement'>[];
}

/** A container of a service, as the cluster knows it. */
interface Placed {
  readonly host: string;
  readonly network: string;
  readonly belongsTo: readonly string[] | undefined;
}

const maxNamed = 10;
const names = (hosts: readonly string[]): string => listed(hosts, maxNamed);

export class Placement {
  readonly warnings: string[] = [];
  /** By service. */
  readonly #hosts = new Map<string, readonly string[]>();

  /** Places all services of the model, and checks those that are to be deployed. */
  constructor(
    private readonly facts: PlacementFacts,
    chosen: readonly Service[],
  ) {
    const { services } = facts.model;
    for (const service of services) {
      const given = this.#labeled(service, chosen.includes(service)) ?? this.#present(service);
      if (given.length > 0) this.#hosts.set(service.name, given);
    }
    for (const service of services)
      this.#hosts.getOrInsertComputed(service.name, () => this.#new(service));
    for (const service of chosen) {
      this.#demandUsableHosts(service);
      this.#demandDataStays(service);
      for (const other of services) if (other !== service) this.#checkPair(service, other);
    }
  }

  hostsOf(service: string): readonly string[] {
    return this.#hosts.get(service) ?? [];
  }

  /** Whether `skein service move` has taken the service from this host. */
  hasMovedFrom(service: Service, host: string): boolean {
    return this.#placed(service).some((own) => own.host === host && own.belongsTo !== undefined);
  }

  #placed({ name }: Service): Placed[] {
    const project = projectSuffix(this.facts.model.name);
    return this.facts.endpoints.flatMap(({ host, network, placement }) =>
      placement?.project === project && placement.name === name.toLowerCase() && !placement.isOneOff
        ? { host, network, belongsTo: placement.belongsTo }
        : [],
    );
  }

  #withContainers({ name }: Service): string[] {
    const { surveys } = this.facts;
    return surveys.flatMap(({ id, containers }) => (replicasIn(containers, name)[0] ? id : []));
  }

  #labeled(service: Service, isChosen: boolean): string[] | undefined {
    const { cluster, reached, surveys } = this.facts;
    const label = labeledHostsOf(service.labels);
    if (label === undefined) return undefined;
    const admitted = cluster.filter((host) => label === allHosts || isAdmittedBy(label, host));
    const items = label.split(/[\s,]+/).filter(Boolean);
    const isSelector = label === allHosts || label.includes('=');
    const unknown = items.filter((item) => !cluster.some((host) => isAdmittedBy(item, host)));
    if (isChosen && (admitted.length === 0 || (!isSelector && unknown.length > 0)))
      throw refusal(
        `${service.name} has the label skein.hosts=${label}, but no host matches ${isSelector ? 'it' : names(unknown)}`,
        `The hosts are ${names(cluster.map(({ id }) => id))}.`,
      );
    if (!isSelector) return admitted.map(({ id }) => id);
    // A label that names no host means those that can run the service.
    const present = this.#withContainers(service);
    return admitted.flatMap(({ id, isDraining }) => {
      const lacksCompose = reached.includes(id) && surveys.every((survey) => survey.id !== id);
      const reason = lacksCompose ? `it has no ${composeNeeded}` : isDraining && 'it is drained';
      if (!reason || present.includes(id)) return id;
      if (isChosen) this.warnings.push(`${service.name} leaves out ${id}, because ${reason}`);
      return [];
    });
  }

  /** A service without a label stays with its containers, or else returns to its data. */
  #present(service: Service): string[] {
    if (ownersOf(service).length > 0) return [];
    const placed = this.#placed(service);
    const own = this.#withContainers(service).filter((id) => !this.hasMovedFrom(service, id));
    const hosts = new Set([...own, ...placed.flatMap(({ host, belongsTo }) => belongsTo ?? host)]);
    if (hosts.size > 0) return [...hosts];
    const withData = this.#withData(service);
    if (withData.length < 2) return withData;
    throw refusal(
      `${service.name} has no container, and its volumes or folders are on ${names(withData)}`,
      `Say where it runs, with a label such as skein.hosts: ${withData[0]}.`,
    );
  }

  /** Returns the hosts that have one of its volumes, or a folder that Docker has made for it. */
  #withData(service: Service): string[] {
    const { surveys, sourcesOn } = this.facts;
    const { volumes, folders } = this.#storageOf(service);
    const hasData = ({ id, volumes: own }: HostSurvey): boolean =>
      volumes.some((name) => own.has(name)) ||
      folders.some((path) => sourcesOn(id)?.get(path) === 'folder');
    return surveys.filter(hasData).map(({ id }) => id);
  }

  /** Returns its named volumes, and the writable paths in the project that Skein does not fill. */
  #storageOf(service: Service): { volumes: string[]; folders: string[] } {
    const { model, isCopied } = this.facts;
    const folders = bindsOf(model, service)
      .filter(({ source, isWritable }) => isWritable && isWithin(model.root, source))
      .flatMap(({ source }) => (isCopied(source) ? [] : source));
    return { volumes: volumesOf(model, service), folders };
  }

  #new(service: Service): readonly string[] {
    const { model, surveys, cluster } = this.facts;
    const [owner] = ownersOf(service);
    if (owner !== undefined) return this.hostsOf(owner);
    const needsNear = (other: Service): boolean =>
      this.#sharedStorage(service, other) !== undefined ||
      this.#sharedBridge(service, other) !== undefined;
    const near = model.services.filter(needsNear).flatMap(({ name }) => this.hostsOf(name));
    const used = near.length > 0 ? near : [...this.#hosts.values()].flat();
    const countOn = (id: string): number => used.filter((host) => host === id).length;
    const isDrained = (id: string): boolean =>
      cluster.some((host) => host.id === id && host.isDraining);
    const usable = surveys.map(({ id }) => id).filter((id) => !isDrained(id));
    return usable.toSorted((one, other) => countOn(other) - countOn(one)).slice(0, 1);
  }

  #demandUsableHosts(service: Service): void {
    const { cluster, reached, surveys } = this.facts;
    const hosts = this.hostsOf(service.name);
    if (hosts.length === 0)
      throw refusal(
        `No host can run ${service.name}`,
        `It needs ${composeNeeded}, on a host that is not drained.`,
      );
    const holders = this.#placed(service).flatMap(({ host, belongsTo }) => (belongsTo ? [] : host));
    const unreached = [...hosts, ...holders].find((id) => !reached.includes(id));
    if (unreached !== undefined)
      throw refusal(
        `${service.name} ${hosts.includes(unreached) ? 'belongs on' : 'has a container on'} ${unreached}, for which there is no login`,
        `Add --host USER@${unreached}. If that host is lost, run 'skein host remove ${unreached}'.`,
      );
    const lacking = hosts.find((id) => surveys.every((survey) => survey.id !== id));
    if (lacking !== undefined)
      throw refusal(
        `${service.name} belongs on ${lacking}, which has no ${composeNeeded}`,
        'Install it there.',
      );
    const present = this.#withContainers(service);
    const drained = cluster.find(
      ({ id, isDraining }) => isDraining && hosts.includes(id) && !present.includes(id),
    );
    if (drained !== undefined)
      throw refusal(
        `${service.name} belongs on ${drained.id}, which is drained`,
        `Run 'skein host undrain ${drained.id}'.`,
      );
    for (const owner of ownersOf(service)) {
      const alone = hosts.filter((id) => !this.hostsOf(owner).includes(id));
      if (alone.length > 0)
        throw refusal(
          `${service.name} uses a namespace or the volumes of ${owner}, which does not run on ${names(alone)}`,
          'Give both the same label skein.hosts.',
        );
    }
  }

  /** Invariant (P16): only `skein service move` takes a service away from all of its data. */
  #demandDataStays(service: Service): void {
    const { model, surveys, sourcesOn } = this.facts;
    const { name } = service;
    const hosts = this.hostsOf(name);
    const keepsData = ({ id, containers }: HostSurvey): boolean =>
      replicasIn(containers, name).some(({ volumes }) => volumes.length > 0) ||
      bindsOf(model, service).some(
        ({ source, isWritable }) => isWritable && sourcesOn(id)?.get(source) === 'folder',
      );
    const present = this.#withContainers(service);
    const holders = surveys
      .filter((survey) => present.includes(survey.id) && keepsData(survey))
      .flatMap(({ id }) => (this.hasMovedFrom(service, id) ? [] : id));
    const former = present.length > 0 ? holders : this.#withData(service);
    if (former.length === 0 || former.some((id) => hosts.includes(id))) return;
    if (holders.length > 0 && present.some((id) => hosts.includes(id))) return;
    // A volume of other services tells nothing about a new one.
    const isOfOthers = model.services.some(
      (other) => this.#withContainers(other).length > 0 && this.#sharedStorage(service, other),
    );
    if (present.length === 0 && isOfOthers) return;
    const [placed] = this.#placed(service);
    const move = `skein service move ${placed?.network} ${name}.${projectSuffix(model.name)} ${hosts[0]}`;
    throw refusal(
      `${name} has its data on ${names(former)}, and would start without it on ${names(hosts)}`,
      present.length > 0 && placed !== undefined
        ? `Copy the data, and run '${move}'. Then run this again.`
        : `Copy its volumes and folders to ${hosts[0]}, and remove its containers on ${names(former)}. Then run this again.`,
    );
  }

  #checkPair(service: Service, other: Service): void {
    const own = this.hostsOf(service.name);
    const apart = own.filter((id) => !this.hostsOf(other.name).includes(id));
    if (apart.length === 0) return;
    const places = `${service.name} runs on ${names(apart)}, and ${other.name} does not`;
    const bridge = this.#sharedBridge(service, other);
    const isOwn = bridge !== undefined && !this.facts.model.networks[bridge]?.external;
    const isUsed = other.name in service.depends_on || (isOwn && apart.length === own.length);
    if (bridge !== undefined && isUsed)
      throw refusal(
        `${places}. They share only the network ${bridge}, which does not span hosts`,
        `Give it Skein's driver: networks: { ${bridge}: { driver: skein, ipam: { driver: skein } } }`,
      );
    const storage = this.#sharedStorage(service, other);
    if (storage !== undefined) this.warnings.push(`${places}. Each host has its own ${storage}`);
  }

  /** Returns a network that both are in, unless they also share one of Skein. */
  #sharedBridge(one: Service, other: Service): string | undefined {
    const { model, surveys } = this.facts;
    const networksOf = ({ networks, network_mode: mode = '' }: Service): string[] =>
      Object.keys(findService(model, mode.replace('service:', ''))?.networks ?? networks);
    const shared = networksOf(one).filter((key) => networksOf(other).includes(key));
    const isOfSkein = (key: string): boolean => {
      const { external, driver, name } = model.networks[key] ?? {};
      const existing = surveys
        .flatMap(({ networks }) => networks)
        .filter((own) => own.name === name);
      return external ? existing.some((own) => isSkeinDriver(own.driver)) : isSkeinDriver(driver);
    };
    return shared.some(isOfSkein) ? undefined : shared[0];
  }

  /** Names a volume or a folder that both write to or read. One with a driver may span hosts. */
  #sharedStorage(one: Service, other: Service): string | undefined {
    const { root, volumes } = this.facts.model;
    const own = this.#storageOf(one);
    const theirs = this.#storageOf(other);
    const isLocal = (name: string): boolean =>
      Object.values(volumes).some((volume) => volume.name === name && !volume.driver_opts);
    const volume = own.volumes.find((name) => theirs.volumes.includes(name) && isLocal(name));
    const folder = own.folders.find((path) => theirs.folders.includes(path));
    if (volume !== undefined) return `volume ${volume}`;
    return folder && `folder .${folder.slice(root.length)}`;
  }
}
