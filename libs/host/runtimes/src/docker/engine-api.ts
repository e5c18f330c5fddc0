// Client for the Docker engine's API over its socket, with schemas of the fields that Skein reads. Requests name no API version, so the
// engine uses its newest one. The fields exist from Docker 20.10 to 29.

import { SkeinError, swarmDriver } from '@skein/contracts';
import { Pool, type Dispatcher } from 'undici';
import * as z from 'zod';
import type { PublishedPort } from '../services/published-ports';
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
    Swarm: z.object({ ControlAvailable: z.boolean().default(false) }).nullish(),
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

const networkSchema = z
  .object({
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
  })
  .transform(
    ({
      Driver,
      Internal,
      Options,
      Labels,
      ConfigOnly,
      ConfigFrom,
      IPAM,
      ...names
    }): EngineNetwork => ({
      id: names.Id,
      name: names.Name,
      driver: Driver,
      addressDriver: IPAM.Driver,
      internal: Internal,
      addressOptions: IPAM.Options,
      subnets: IPAM.Config ?? [],
      options: Options,
      labels: Labels,
      configOnly: ConfigOnly,
      ...(ConfigFrom?.Network ? { configFrom: ConfigFrom.Network } : {}),
    }),
  );

const membersSchema = z.object({
  Containers: z
    .record(z.string(), z.object({ Name: z.string(), EndpointID: z.string() }))
    .nullish(),
});

const attachmentSchema = z.object({
  NetworkID: z.string().default(''),
  EndpointID: z.string().default(''),
  MacAddress: z.string().default(''),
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
});

const attachmentsSchema = z
  .record(z.string(), attachmentSchema)
  .nullish()
  .transform((given) =>
    Object.entries(given ?? {}).map(([network, attachment]) => ({ network, ...attachment })),
  );

/** Names the container whose network namespace this one uses. Engines store its id, also if the user has given its name. */
const hostConfigSchema = z
  .object({ NetworkMode: z.string().default('') })
  .nullish()
  .transform((given) => ({ networkOwner: /^container:(.+)/.exec(given?.NetworkMode ?? '')?.[1] }));

const containerSummarySchema = z.object({
  Id: z.string(),
  /** Each begins with a slash. */
  Names: z.array(z.string()).nullish(),
  State: z.string().default(''),
  Labels: textMap,
  HostConfig: hostConfigSchema,
  NetworkSettings: z.object({ Networks: attachmentsSchema }).nullish(),
});
export type ContainerSummary = z.output<typeof containerSummarySchema>;
const summariesSchema = z.array(containerSummarySchema);

/** The engine's ids of the container's endpoints. */
export function engineIdsOf({ NetworkSettings: settings }: ContainerSummary): string[] {
  return (settings?.Networks ?? []).map(({ EndpointID }) => EndpointID);
}

/** The host's ports by those of the container, such as `80/tcp`. */
const portsSchema = z
  .record(z.string(), z.array(z.object({ HostPort: z.string() })).nullable())
  .nullish()
  .transform((given): PublishedPort[] =>
    Object.entries(given ?? {}).flatMap(([inside, bindings]) => {
      const [port, protocol = 'tcp'] = inside.split('/');
      return (bindings ?? []).map(({ HostPort }) => ({
        hostPort: Number(HostPort),
        containerPort: Number(port),
        protocol,
      }));
    }),
  );

const containerSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Created: z.string().default(''),
  State: z.object({
    Running: z.boolean(),
    Paused: z.boolean().default(false),
    Pid: z.int().default(0),
    StartedAt: z.string().default(''),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: z.object({
    Image: z.string().default(''),
    Labels: textMap,
    Env: z.array(z.string()).nullish(),
    ExposedPorts: z.record(z.string(), z.unknown()).nullish(),
    StopSignal: z.string().default(''),
    /** In seconds. */
    StopTimeout: z.int().nullish(),
  }),
  HostConfig: hostConfigSchema,
  NetworkSettings: z.object({
    SandboxKey: z.string().default(''),
    Networks: attachmentsSchema,
    Ports: portsSchema,
  }),
});
export type Container = z.output<typeof containerSchema>;

const lastStartSchema = z
  .object({
    Name: z.string(),
    State: z.object({ Status: z.string(), Error: z.string().default('') }),
    HostConfig: z.object({ RestartPolicy: z.object({ Name: z.string() }).nullish() }),
  })
  .transform(({ Name, State, HostConfig }) => ({
    name: Name.replace(/^\//, ''),
    status: State.Status,
    /** Why the last start has failed. Empty if it has not. */
    error: State.Error,
    restartPolicy: HostConfig.RestartPolicy?.Name ?? '',
  }));
export type LastStart = z.output<typeof lastStartSchema>;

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

const callTimeoutMs = 10_000;
/** The engine finishes a change although its caller has gone, and the steps after it would be missing. */
const changeTimeoutMs = 300_000;
const maxEventBytes = 1_048_576;

export class EngineApi {
  readonly #pool: Pool;

  /** `connections`: null for as many as there are requests. */
  constructor(socketPath: string, connections: number | null = 4) {
    this.#pool = new Pool('http://docker', { socketPath, connections });
  }

  /** Rejects requests in progress. */
  close(): Promise<void> {
    return this.#pool.destroy();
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

  async networks(...drivers: readonly string[]): Promise<EngineNetwork[]> {
    const query = filters({ driver: drivers });
    return z.array(networkSchema).parse(await this.#call('GET', `/networks?${query}`));
  }

  /** The names of the containers on a network, by the ids of their endpoints. The engine answers without their locks. */
  async containerNamesOn(
    networkId: string,
    timeoutMs = callTimeoutMs,
  ): Promise<Map<string, string>> {
    const signal = AbortSignal.timeout(timeoutMs);
    const found = await this.#call('GET', `/networks/${encodeURIComponent(networkId)}`, { signal });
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
    const signal = AbortSignal.timeout(timeoutMs);
    const found = await this.#call('GET', `/containers/json?all=1&${filters(by)}`, { signal });
    return summariesSchema.parse(found);
  }

  /** Null if it does not exist. */
  async container(id: string): Promise<Container | null> {
    const found = await this.#call('GET', `/containers/${encodeURIComponent(id)}/json`, {
      or404: true,
    });
    return found === null ? null : containerSchema.parse(found);
  }

  /** Null if the container does not exist. */
  async lastStart(id: string): Promise<LastStart | null> {
    const found = await this.#call('GET', `/containers/${id}/json`, { or404: true });
    return found === null ? null : lastStartSchema.parse(found);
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

  /** The settings with which `connect` restores each connection, by the network's name. Null if the container does not exist. */
  async connections(id: string): Promise<Record<string, object> | null> {
    const found = await this.#call('GET', `/containers/${id}/json`, { or404: true });
    return found === null ? null : connectionsSchema.parse(found).NetworkSettings.Networks;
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
  async lockContainer(id: string, signal: AbortSignal): Promise<boolean> {
    const path = `/containers/${id}/archive?path=/`;
    const { statusCode, body } = await this.#pool.request({
      method: 'GET',
      path,
      signal,
      bodyTimeout: 0,
    });
    body.on('error', () => undefined);
    if (statusCode !== 200) await body.dump();
    return statusCode !== 404;
  }

  /** False if it is not installed. */
  async isPluginDisabled(name: string): Promise<boolean> {
    const found = await this.#call('GET', `/plugins/${name}/json`, { or404: true });
    return found !== null && !pluginSchema.parse(found).Enabled;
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
    const { statusCode, body } = await this.#pool.request({
      method: 'GET',
      path: `/events?${query}`,
      headersTimeout: 0,
      bodyTimeout: 0,
      signal,
    });
    if (statusCode !== 200) throw await failureOf('GET', '/events', statusCode, body);
    let rest = '';
    for await (const chunk of body) {
      rest += String(chunk);
      const lines = rest.split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > maxEventBytes)
        throw new SkeinError('internal', 'the engine sent an event that is too long');
      for (const line of lines) {
        const event = readEvent(line);
        if (event !== null) yield event;
      }
    }
  }

  async #call(
    method: Dispatcher.HttpMethod,
    path: string,
    {
      body,
      or404 = false,
      signal,
    }: { body?: object; or404?: boolean; signal?: AbortSignal | undefined } = {},
  ): Promise<unknown> {
    const answer = await this.#pool.request({
      method,
      path,
      signal,
      headersTimeout: method === 'GET' ? callTimeoutMs : changeTimeoutMs,
      bodyTimeout: callTimeoutMs,
      ...(body === undefined
        ? {}
        : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    });
    const { statusCode } = answer;
    if (statusCode === 404 && or404) {
      await answer.body.dump();
      return null;
    }
    if (statusCode >= 300) throw await failureOf(method, path, statusCode, answer.body);
    const text = await answer.body.text();
    return text === '' ? null : JSON.parse(text);
  }
}

async function failureOf(
  method: string,
  path: string,
  status: number,
  body: { text(): Promise<string> },
): Promise<SkeinError> {
  const detail = (await body.text()).slice(0, 500);
  const message = `the engine answered ${method} ${path} with ${status}: ${detail.trim()}`;
  return new SkeinError('unavailable', message, { facts: { status } });
}

function filters(by: Readonly<Record<string, readonly string[]>>): string {
  return `filters=${encodeURIComponent(JSON.stringify(by))}`;
}

function readEvent(line: string): EngineEvent | null {
  if (line.trim() === '') return null;
  try {
    return eventSchema.parse(JSON.parse(line));
  } catch {
    return null;
  }
}
