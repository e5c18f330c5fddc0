// Client for the Docker engine's API, with schemas of the fields that Skein reads. Requests name no
// API version, so the engine uses its newest one. The fields exist from Docker 20.10 to 29.

import { tryOr } from '@skein/basics';
import { swarmDriver } from '@skein/contracts';
import * as z from 'zod';
import type { Labels } from '../containers/container';
import { ImageLabels } from '../containers/image-labels';
import { mountsSchema } from '../containers/container';
import { inspectedPortsSchema } from '../containers/published-ports';
import type { EngineNetwork, NetworkObject, SwarmObject } from './plugin-core';

const textMap = z
  .record(z.string(), z.string())
  .nullish()
  .transform((given) => given ?? {});

const infoSchema = z
  .object({
    ServerVersion: z.string(),
    DockerRootDir: z.string().optional(),
    LiveRestoreEnabled: z.boolean().optional(),
    /** The enabled network plugins, with those that are built in. */
    Plugins: z.object({ Network: z.array(z.string()).nullish() }).nullish(),
    Swarm: z
      .object({
        ControlAvailable: z.boolean().default(false),
        LocalNodeState: z.string().optional(),
      })
      .nullish(),
    DefaultAddressPools: z.array(z.object({ Base: z.string(), Size: z.int() })).nullish(),
  })
  .transform(({ ServerVersion: version, Plugins, Swarm, DefaultAddressPools, ...more }) => ({
    version,
    folder: more.DockerRootDir,
    ...(more.LiveRestoreEnabled === true && { hasLiveRestore: true }),
    listsEveryGateway: Number.parseInt(version) >= 29,
    pools: (DefaultAddressPools ?? []).map(({ Base: base, Size: size }) => ({ base, size })),
    hasSwarmPlugin: Plugins?.Network?.includes(swarmDriver) === true,
    isManager: Swarm?.ControlAvailable === true,
    ...(Swarm?.LocalNodeState === 'active' && { isInSwarm: true }),
  }));
export type EngineInfo = z.output<typeof infoSchema>;

const subnetSchema = z
  .object({
    Subnet: z.string().default(''),
    Gateway: z.string().optional(),
    IPRange: z.string().optional(),
    AuxiliaryAddresses: textMap,
  })
  .transform(({ Subnet, Gateway, IPRange, AuxiliaryAddresses }) => ({
    cidr: Subnet,
    gateway: Gateway || undefined,
    range: IPRange || undefined,
    reserved: AuxiliaryAddresses,
  }));

const listedNetworkSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Driver: z.string(),
  Internal: z.boolean().default(false),
  Options: textMap,
  Labels: textMap,
  ConfigOnly: z.boolean().default(false),
  ConfigFrom: z.object({ Network: z.string().default('') }).nullish(),
  IPAM: z.object({
    Driver: z.string(),
    Options: textMap,
    Config: z.array(subnetSchema).nullish(),
  }),
});

const networkSchema = listedNetworkSchema.transform((listed): EngineNetwork => ({
  id: listed.Id,
  name: listed.Name,
  driver: listed.Driver,
  addressDriver: listed.IPAM.Driver,
  internal: listed.Internal,
  addressOptions: listed.IPAM.Options,
  subnets: listed.IPAM.Config ?? [],
  options: listed.Options,
  labels: listed.Labels,
  configOnly: listed.ConfigOnly,
  ...(listed.ConfigFrom?.Network && { configFrom: listed.ConfigFrom.Network }),
}));

const membersSchema = z.object({
  Containers: z
    .record(z.string(), z.object({ Name: z.string(), EndpointID: z.string() }))
    .nullish(),
});

const attachmentSchema = z.object({
  NetworkID: z.string().default(''),
  EndpointID: z.string().default(''),
  MacAddress: z.string().default(''),
  IPAddress: z.string().optional(),
  IPPrefixLen: z.int().optional(),
  GlobalIPv6Address: z.string().optional(),
  GlobalIPv6PrefixLen: z.int().optional(),
  /** The addresses that the user has asked for. */
  IPAMConfig: z
    .object({
      IPv4Address: z.string(),
      IPv6Address: z.string(),
      LinkLocalIPs: z.array(z.string()).nullable(),
    })
    .partial()
    .nullish(),
  Aliases: z.array(z.string()).nullish(),
  /** Since 25, all names that the engine resolves. Earlier engines resolve the aliases. */
  DNSNames: z.array(z.string()).nullish(),
  /** `CONTAINER:ALIAS`, or only the container. */
  Links: z.array(z.string()).nullish(),
  /** Since 28. */
  GwPriority: z.int().optional(),
});

const attachmentsSchema = z
  .record(z.string(), attachmentSchema)
  .nullish()
  .transform((given) =>
    Object.entries(given ?? {}).map(([network, attachment]) => ({ network, ...attachment })),
  );

/** Names the container whose network namespace this one uses. Engines store its id, also if the user has given its name. */
const hostConfigSchema = z
  .object({
    NetworkMode: z.string().default(''),
    RestartPolicy: z.object({ Name: z.string() }).nullish(),
    Dns: z.array(z.string()).nullish(),
    PortBindings: z.record(z.string(), z.unknown()).nullish(),
  })
  .nullish()
  .transform((given) => ({
    networkOwner: /^container:(.+)/.exec(given?.NetworkMode ?? '')?.[1],
    ...(given?.RestartPolicy && { restartPolicy: given.RestartPolicy.Name }),
    ...(given?.Dns && { dns: given.Dns }),
    ...(Object.keys(given?.PortBindings ?? {}).length > 0 && { wantsPorts: true }),
  }));

const containerSummarySchema = z.object({
  Id: z.string(),
  /** Each begins with a slash. */
  Names: z.array(z.string()).nullish(),
  State: z.string().default(''),
  ImageID: z.string().optional(),
  Labels: textMap,
  HostConfig: hostConfigSchema,
  NetworkSettings: z.object({ Networks: attachmentsSchema }).nullish(),
});
export type ContainerSummary = z.output<typeof containerSummarySchema>;
const summariesSchema = z.array(containerSummarySchema);

/** The other names are those of links, such as `/web/db`. */
export function nameOf({ Names: names }: ContainerSummary): string {
  return names?.find((name) => name.lastIndexOf('/') === 0)?.slice(1) ?? '';
}

/** The engine's ids of the container's endpoints. */
export function engineIdsOf(container: Pick<ContainerSummary, 'NetworkSettings'>): string[] {
  return (container.NetworkSettings?.Networks ?? []).map(({ EndpointID }) => EndpointID);
}

const containerSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Created: z.string().default(''),
  /** The id of its image. */
  Image: z.string().optional(),
  State: z.object({
    Status: z.string().default(''),
    /** Why the last start has failed. Empty if it has not. */
    Error: z.string().default(''),
    Running: z.boolean(),
    Paused: z.boolean().default(false),
    Pid: z.int().default(0),
    StartedAt: z.string().default(''),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: z.object({
    Hostname: z.string().optional(),
    Image: z.string().default(''),
    Labels: textMap,
    Env: z.array(z.string()).nullish(),
    ExposedPorts: z.record(z.string(), z.unknown()).nullish(),
    StopSignal: z.string().default(''),
    /** In seconds. */
    StopTimeout: z.int().nullish(),
  }),
  HostConfig: hostConfigSchema,
  Mounts: mountsSchema,
  NetworkSettings: z.object({
    SandboxKey: z.string().default(''),
    Networks: attachmentsSchema,
    Ports: inspectedPortsSchema,
  }),
});
export type Inspection = z.output<typeof containerSchema>;

/** What a user can ask for when a container is connected to a network. */
const connectionSchema = z
  .object({ Aliases: z.unknown(), Links: z.unknown(), IPAMConfig: z.unknown() })
  .extend({ DriverOpts: z.unknown(), GwPriority: z.unknown() })
  .partial();
const connectionsSchema = z.object({
  NetworkSettings: z.object({ Networks: z.record(z.string(), connectionSchema) }),
});

const pluginSchema = z.object({ Enabled: z.boolean() });

const eventSchema = z.object({
  Type: z.string(),
  Action: z.string(),
  Actor: z.object({ ID: z.string(), Attributes: textMap }),
  timeNano: z.number().default(0),
});
export type EngineEvent = z.output<typeof eventSchema>;

export function deviceOfBridge({ id, options }: EngineNetwork): string {
  return options['com.docker.network.bridge.name'] || `br-${id.slice(0, 12)}`;
}

export const callTimeoutMs = 10_000;

export interface EngineRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: object;
  /** The answer is null if the object does not exist. */
  readonly or404?: boolean;
  readonly timeoutMs?: number;
}

/** The engine's socket, or a simulated engine. */
export interface EngineConnection {
  /** Returns the parsed body of the answer. */
  request(request: EngineRequest): Promise<unknown>;
  /** Returns the lines of an answer that goes on until the engine stops. */
  lines(path: string, signal: AbortSignal): AsyncIterable<string>;
  /** Leaves the answer unread until `signal` aborts. False if the object does not exist. */
  hold(path: string, signal: AbortSignal): Promise<boolean>;
  close(): Promise<void>;
}

export class EngineApi {
  readonly #images = new ImageLabels((id) => this.#inspect(`images/${id}`, z.unknown()));

  constructor(private readonly connection: EngineConnection) {}

  /** Rejects requests in progress. */
  close(): Promise<void> {
    return this.connection.close();
  }

  async info(): Promise<EngineInfo> {
    return infoSchema.parse(await this.#call('GET', '/info'));
  }

  /** Null if nothing listens on the engine's socket. */
  infoIfRunning(): Promise<EngineInfo | null> {
    return this.info().catch((thrown: unknown) => {
      const { code = '' } = thrown as NodeJS.ErrnoException;
      if (['ENOENT', 'ECONNREFUSED'].includes(code)) return null;
      throw thrown;
    });
  }

  /** Without drivers, it returns all. */
  async networks(...drivers: readonly string[]): Promise<EngineNetwork[]> {
    const query = filters(drivers.length > 0 ? { driver: drivers } : {});
    return z.array(networkSchema).parse(await this.#call('GET', `/networks?${query}`));
  }

  /** The names of the containers on a network, by the ids of their endpoints. The engine answers without their locks. */
  async containerNamesOn(
    networkId: string,
    timeoutMs = callTimeoutMs,
  ): Promise<Map<string, string>> {
    const path = `/networks/${encodeURIComponent(networkId)}`;
    const found = await this.#call('GET', path, { timeoutMs });
    const endpoints = Object.values(membersSchema.parse(found).Containers ?? {});
    return new Map(endpoints.map(({ EndpointID, Name }) => [EndpointID, Name]));
  }

  /** All, or the one with this id. Includes stopped containers, since a container that is starting already has endpoints. */
  async containers(id?: string): Promise<ContainerSummary[]> {
    const query = id === undefined ? 'all=1' : `all=1&${filters({ id: [id] })}`;
    return summariesSchema.parse(await this.#call('GET', `/containers/json?${query}`));
  }

  /** Containers in any state, the newest first. The engine lists them without their locks. */
  async listed(
    by: Readonly<Record<string, readonly string[]>>,
    timeoutMs: number,
  ): Promise<ContainerSummary[]> {
    const found = await this.#call('GET', `/containers/json?all=1&${filters(by)}`, { timeoutMs });
    return summariesSchema.parse(found);
  }

  /** Null if it does not exist. */
  async container(id: string): Promise<Inspection | null> {
    const container = await this.#inspect(`containers/${encodeURIComponent(id)}`, containerSchema);
    if (container === null) return null;
    const labels = await this.#images.written(container.Config.Labels, container.Image);
    return { ...container, Config: { ...container.Config, Labels: labels } };
  }

  writtenLabelsOf({ Labels, ImageID }: ContainerSummary): Promise<Labels> {
    return this.#images.written(Labels, ImageID);
  }

  /** Resolves when the engine does not hold the container's lock, as it does during a start. */
  async untilUnlocked(id: string): Promise<void> {
    await this.#inspect(`containers/${id}`, z.unknown());
  }

  async startContainer(id: string): Promise<void> {
    await this.#call('POST', `/containers/${id}/start`, { or404: true });
  }

  async createNetwork(
    object: NetworkObject | Pick<SwarmObject, 'Name' | 'Driver' | 'Scope'>,
  ): Promise<void> {
    await this.#call('POST', '/networks/create', { body: object });
  }

  async removeNetwork(id: string): Promise<void> {
    await this.#call('DELETE', `/networks/${encodeURIComponent(id)}`, { or404: true });
  }

  /** The settings with which `connect` restores each connection, by the network's name. */
  async connections(id: string): Promise<Record<string, object> | undefined> {
    return (await this.#inspect(`containers/${id}`, connectionsSchema))?.NetworkSettings.Networks;
  }

  async disconnect(network: string, id: string): Promise<void> {
    const body = { Container: id, Force: true };
    await this.#call('POST', `/networks/${encodeURIComponent(network)}/disconnect`, { body });
  }

  async connect(network: string, id: string, settings: object): Promise<void> {
    const body = { Container: id, EndpointConfig: settings };
    await this.#call('POST', `/networks/${encodeURIComponent(network)}/connect`, { body });
  }

  /** Resolves when the engine has locked the container for a copy of its files. It stays locked until `signal` aborts. False if it does not exist. */
  lockContainer(id: string, signal: AbortSignal): Promise<boolean> {
    return this.connection.hold(`/containers/${id}/archive?path=/`, signal);
  }

  /** False if it is not installed. */
  async isPluginDisabled(name: string): Promise<boolean> {
    return (await this.#inspect(`plugins/${name}`, pluginSchema))?.Enabled === false;
  }

  /** Without a timeout for its calls: the agent limits their time. */
  async enablePlugin(name: string): Promise<void> {
    await this.#call('POST', `/plugins/${name}/enable?timeout=0`);
  }

  /**
   * Begins with the events that the engine remembers, which are its last 256. Ends when the engine stops or `signal` aborts. Skips events
   * that cannot be parsed.
   */
  async *events(signal: AbortSignal): AsyncGenerator<EngineEvent> {
    const query = `since=1&${filters({ type: ['container', 'network', 'plugin'] })}`;
    for await (const line of this.connection.lines(`/events?${query}`, signal)) {
      const event = tryOr(() => eventSchema.parse(JSON.parse(line)), null);
      if (event !== null) yield event;
    }
  }

  /** Null if the object does not exist. */
  async #inspect<Found>(object: string, schema: z.ZodType<Found>): Promise<Found | null> {
    const found = await this.#call('GET', `/${object}/json`, { or404: true });
    return found === null ? null : schema.parse(found);
  }

  #call(
    method: EngineRequest['method'],
    path: string,
    more: Omit<EngineRequest, 'method' | 'path'> = {},
  ): Promise<unknown> {
    return this.connection.request({ method, path, ...more });
  }
}

function filters(by: Readonly<Record<string, readonly string[]>>): string {
  return `filters=${encodeURIComponent(JSON.stringify(by))}`;
}
