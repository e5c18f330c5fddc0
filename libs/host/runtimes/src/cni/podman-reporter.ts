// Reports what Podman does not tell its network plugin: whether a container can serve, its Compose service, its labels, its listings, and a new name. Reads the list
// of containers from Podman's API again and again, because Podman has no event for the start of a stop.

import { existsSync } from 'node:fs';
import { isCommitted, type ClusterSide, type HostEndpoints, type ShareChanges } from '@skein/agent';
import { SkeinError, type Readiness, type ShareEndpoint } from '@skein/contracts';
import { report, type Report } from '@skein/problems';
import { cniIdStart, givenNames, hostnameLabels, nameInNetwork, projectNameOf } from '@skein/share';
import { isContainerId } from '@skein/share';
import type { NameFeed } from '@skein/resolver';
import * as z from 'zod';
import { endpointNames } from '../docker/plugin-core';
import { containerReadiness } from '../container-readiness';
import { listingsField } from '../container-listing';
import type { Needs } from '../needs';
import type { ContainerNames, ContainerStandings } from '../projects/container-standings';
import type { ImageLabels } from '../image-labels';
import { portLabels } from '../services/published-ports';
import type { RuntimePlugin } from '../runtime-plugin';
import { interfaceDigest, interfaceDigestIn, uidOf } from './container-interfaces';
import { portsOf, portsSchema } from './netavark-call';
import type { SocketClient } from '../socket-client';
import { getFromPodman, podmanClient, podmanImages } from './podman-api';
import { PodmanInspections } from './podman-inspections';
import { isJobPolicy } from '../restart-policy';

export interface PodmanReporterOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly socket: string;
  readonly endpoints: Pick<HostEndpoints, 'list' | 'network' | 'name' | 'stopped' | 'giveBack'>;
  readonly names: Pick<NameFeed, 'useServers'>;
  readonly standings: Pick<ContainerStandings, 'labelsOf' | 'keepOnly' | 'shareChanged'>;
  /** Absent: it is root's Podman. */
  readonly user?: PodmanUser;
}

/** The user of a rootless Podman, whose answers are not trusted. */
export interface PodmanUser {
  readonly uid: number;
  readonly maxBytes: { readonly list: number; readonly inspection: number };
  /** False while the user has no session and so no Podman, or has made too many changes. */
  mayBeAsked(): boolean;
  /** Returns the name or id with the user's domain. */
  fullName(name: string): string;
  /** Returns the containers with the names and labels that the user may have. */
  confine(containers: readonly Container[]): Container[];
}

const containerSchema = z.object({
  Id: z.string(),
  Names: z.array(z.string()),
  State: z.string(),
  /** The result of its health check. */
  Status: z.string().default(''),
  ImageID: z.string().optional(),
  Labels: z.record(z.string(), z.string()).nullish(),
  Ports: z.array(portsSchema).nullish(),
  Networks: z.array(z.string()).nullish(),
  /** It holds the namespaces of its pod. */
  IsInfra: z.boolean().default(false),
  Pod: z.string().default(''),
  PodName: z.string().default(''),
});
export type Container = z.output<typeof containerSchema>;

const leastPauseMs = 1_000;
/** Podman needs about 3 ms to list a container. So the lists take a tenth of a core at most. */
const pausePerContainerMs = 30;
/** While all containers are stopped, a list only finds those that were removed. */
const stoppedPauseMs = 10_000;
const aliveStates: ReadonlySet<string> = new Set(['running', 'paused', 'stopping']);
const maxFaultLength = 1_000;

export class PodmanReporter implements RuntimePlugin {
  problems: readonly Report[] = [];
  /** When the last list was asked for. Podman answers only when no container is being started. */
  listedAtMs = -Infinity;
  readonly #client: SocketClient;
  readonly #listClient: SocketClient;
  readonly #inspections: PodmanInspections;
  readonly #images: ImageLabels;
  #cancel: (() => void) | undefined;
  #listed = 0;
  /** When the next list is due if no container runs. */
  #dueAtMs = 0;
  /** The labels that were sent, by endpoint. The share has none. */
  #sentLabels = new Map<string, string>();
  /** The last error, to log it only once. */
  #fault: string | undefined;

  constructor(private readonly options: PodmanReporterOptions) {
    const { socket, user } = options;
    this.#client = podmanClient(socket, { maxBytes: user?.maxBytes.inspection });
    this.#listClient = podmanClient(socket, { maxBytes: user?.maxBytes.list });
    this.#images = podmanImages(this.#client);
    this.#inspections = new PodmanInspections(this.#client);
  }

  connect(cluster: Pick<ClusterSide, 'describe'>): void {
    if (this.#client.isClosed) return;
    const pauseMs = Math.max(leastPauseMs, this.#listed * pausePerContainerMs);
    const report = (): void => void this.reportAll(cluster).then(() => this.connect(cluster));
    this.#cancel = this.options.time.after(pauseMs, report, pauseMs === leastPauseMs);
  }

  shareChanged(changes?: ShareChanges | null): void {
    this.options.standings.shareChanged(changes);
  }

  sendAgain(): void {
    this.#sentLabels.clear();
  }

  async stop(): Promise<void> {
    this.#cancel?.();
    this.#client.close();
    this.#listClient.close();
  }

  /** Never rejects. Does not call Podman without need, since a call starts its service. */
  async reportAll({ describe }: Pick<ClusterSide, 'describe'>): Promise<void> {
    const { hostId: host, socket, endpoints, user, time } = this.options;
    if (!existsSync(socket) || user?.mayBeAsked() === false) return;
    const isOwn = ({ id }: { readonly id: string }): boolean => uidOf(id) === user?.uid;
    const fullName = (name: string): string => user?.fullName(name) ?? name;
    const own = (await endpoints.list(cniIdStart)).filter(isOwn);
    const ids = new Set(own.map(({ id }) => id));
    if (own.length === 0) this.problems = [];
    this.#sentLabels = new Map([...this.#sentLabels].filter(([id]) => ids.has(id)));
    const stopped = endpoints.stopped.filter((use) => use.container?.isListed && isOwn(use));
    if (own.length === 0 && (stopped.length === 0 || time.monotonicMs() < this.#dueAtMs)) return;
    this.#dueAtMs = own.length === 0 ? time.monotonicMs() + stoppedPauseMs : 0;
    const containers = await this.#containers().catch((thrown: unknown) => this.#log(thrown));
    if (containers === undefined) return;
    this.#inspections.keepOnly(containers);
    const listed = containers.map(namesOf);
    this.options.standings.keepOnly(listed);
    const existing = new Set(
      containers.flatMap((container) => [fullName(container.Id), nameOf(container)]),
    );
    for (const { id, container: { id: containerId = '', name = '' } = {} } of stopped)
      if (!existing.has(containerId) && !existing.has(name)) void endpoints.giveBack(id);
    const pairs = withContainers(own, containers, fullName);
    for (const [endpoint, container] of pairs) {
      const { IsInfra: isInfra } = container;
      const id = fullName(container.Id);
      const settings = await this.#inspections
        .settingsOf(container)
        .catch((thrown: unknown) => this.#log(thrown));
      // The policy of a pod is that of its other containers, and its default hostname is its name.
      const isJob = settings !== undefined && !isInfra && isJobPolicy(settings.restartPolicy);
      const { hostname: given = '' } = settings ?? {};
      const isChosen =
        given !== '' && !isContainerId(given) && fullName(given) !== container.PodName;
      const hostname = isChosen ? fullName(given) : undefined;
      endpoints.name(endpoint.id, { name: nameOf(container), id, isListed: true, isJob });
      const names = namesOf(container);
      const members = isInfra ? containers.filter(({ Pod }) => Pod === container.Pod) : [container];
      await this.#tellNameServers(endpoint, container);
      const labels = labelsOf(container, members, hostnameLabels(hostname));
      const project = projectNameOf(names);
      const standing = this.options.standings.labelsOf({
        ...names,
        labels: labels ?? {},
        aliases: givenNames(endpoint).aliases.filter((alias) => alias !== names.name),
        endpointId: endpoint.id,
        networkId: endpoint.networkId,
        containerId: id,
        keepsData: await this.#inspections.keepData(members).catch((thrown) => this.#log(thrown)),
        dependencies: containers
          .filter(({ Id }) => settings?.dependencies.includes(Id))
          .flatMap((required) => namesOf(required).service ?? []),
        siblings: listed.filter((other) => project && projectNameOf(other) === project),
      });
      const description = {
        host,
        network: endpoint.networkId,
        endpointId: endpoint.id,
        name: nameInNetwork(names.name, { ...labels, ...standing }),
        service: names.service,
        labels: Object.keys(standing).length > 0 ? { ...labels, ...standing } : labels,
        readiness: readinessOf(container, members),
        // A proxy would take the labels of a user for routes to any site.
        ...(user === undefined && (await this.#listingsOf(endpoint, members, containers))),
      };
      const text = JSON.stringify(description.labels ?? {});
      const hasLabels = (this.#sentLabels.get(endpoint.id) ?? '{}') === text;
      if (hasLabels && isCommitted(description, endpoint)) continue;
      try {
        await describe(description);
        this.#sentLabels.set(endpoint.id, text);
      } catch (thrown) {
        if (SkeinError.from(thrown).code !== 'endpoint_not_found') this.#log(thrown);
      }
    }
    const found = pairs.map((pair) => this.#nameProblems(...pair));
    this.problems = (await Promise.all(found)).flat();
  }

  async #nameProblems({ networkId }: ShareEndpoint, container: Container): Promise<Report[]> {
    const { hostId, endpoints } = this.options;
    const { Id: id, Networks: networks } = container;
    if (!networks || networks.length < 2) return [];
    // A network may have been removed since the list.
    const [other] = await this.#inspections.networksWithDns(id, networks).catch(() => []);
    if (other === undefined) return [];
    const name = nameOf(container);
    const values = { place: `${name} on ${hostId}`, other };
    const network = endpoints.network(networkId)?.name;
    return [report('two_name_servers', values, { network, name: name.toLowerCase() })];
  }

  /** If Podman cannot inspect a container, the endpoint keeps the listings that it has. */
  async #listingsOf(
    endpoint: ShareEndpoint,
    members: readonly Container[],
    all: readonly Container[],
  ): Promise<ReturnType<typeof listingsField>> {
    const network = this.options.endpoints.network(endpoint.networkId);
    const alive = members.filter(({ State }) => network?.discovery && aliveStates.has(State));
    try {
      if (alive.length > 0) alive.push(...(await this.#readyGuestsOf(members, all)));
      const { containers, engineName } = await this.#inspections.of(alive, endpoint.mac);
      return listingsField(network, endpoint, containers, engineName);
    } catch (thrown) {
      return this.#log(thrown) ?? {};
    }
  }

  /** The containers outside of its pod that use an endpoint's network namespace. */
  async #readyGuestsOf(
    members: readonly Container[],
    all: readonly Container[],
  ): Promise<Container[]> {
    const guests: Container[] = [];
    for (const each of all) {
      if (members.includes(each) || each.Networks?.length || readinessOf(each, [each]) !== 'ready')
        continue;
      const owner = await this.#inspections.networkOwnerOf(each);
      if (members.some(({ Id }) => Id === owner)) guests.push(each);
    }
    return guests;
  }

  /** A new resolver process does not know the servers that were found at the container's start. */
  async #tellNameServers({ sandbox }: ShareEndpoint, { Id }: Container): Promise<void> {
    const servers = await this.#inspections
      .nameServersOf(Id)
      .catch((thrown: unknown) => this.#log(thrown));
    if (sandbox !== undefined && servers !== undefined)
      this.options.names.useServers(sandbox.netns, servers);
  }

  async #containers(): Promise<Container[]> {
    const askedAtMs = this.options.time.monotonicMs();
    const containers = z
      .array(containerSchema)
      .parse(await getFromPodman(this.#listClient, 'containers/json?all=true'));
    this.#listed = containers.length;
    this.listedAtMs = askedAtMs;
    for (const container of containers)
      container.Labels &&= await this.#images.written(container.Labels, container.ImageID);
    return this.options.user?.confine(containers) ?? containers;
  }

  #log(thrown: unknown): undefined {
    const fault = String(thrown).slice(0, maxFaultLength);
    if (this.#client.isClosed) return;
    const level = fault === this.#fault ? 'debug' : 'warn';
    this.#fault = fault;
    this.options.logger.failed('report the containers of Podman', { fault }, level);
  }
}

/** The container that holds the namespaces of a pod stands for the pod. */
function nameOf({ IsInfra: isInfra, PodName: pod, Names: [name = ''] }: Container): string {
  return isInfra ? pod : name;
}

function namesOf(container: Container): ContainerNames {
  return endpointNames({ name: nameOf(container), labels: container.Labels ?? {} }).names;
}

/** Leaves out the endpoints of other runtimes. */
function withContainers(
  endpoints: readonly ShareEndpoint[],
  containers: readonly Container[],
  fullId: (id: string) => string,
): [ShareEndpoint, Container][] {
  const byDigest = new Map<string, Container>();
  for (const ifname of new Set(endpoints.map(({ sandbox }) => sandbox?.interface ?? ''))) {
    for (const container of containers)
      byDigest.set(interfaceDigest(fullId(container.Id), ifname), container);
  }
  return endpoints.flatMap((endpoint): [ShareEndpoint, Container][] => {
    const container = byDigest.get(interfaceDigestIn(endpoint.id));
    return container === undefined ? [] : [[endpoint, container]];
  });
}

/** Undefined if the container has no label, so that it causes no write. A pod has those of all its containers. */
function labelsOf(
  { Ports: ports }: Container,
  members: readonly Container[],
  ofAgent: Readonly<Record<string, string>>,
) {
  const labels = Object.fromEntries(members.flatMap(({ Labels }) => Object.entries(Labels ?? {})));
  const own = {
    ...endpointNames({ name: '', labels }).names.labels,
    ...ofAgent,
  };
  if (Object.keys(own).length === 0) return undefined;
  return { ...own, ...portLabels((ports ?? []).flatMap(portsOf)) };
}

/** A pod can serve if all its running containers can. */
function readinessOf(container: Container, members: readonly Container[]): Readiness {
  if (!aliveStates.has(container.State)) {
    return ['exited', 'stopped'].includes(container.State) ? 'stopped' : 'starting';
  }
  const states = members
    .filter(({ State }) => aliveStates.has(State))
    .map(({ State: state, Status: health, Labels: labels }) =>
      containerReadiness({
        isPaused: state === 'paused',
        isStopping: state === 'stopping',
        health,
        labels: labels ?? {},
      }),
    );
  return states.find((state) => state !== 'ready') ?? 'ready';
}
