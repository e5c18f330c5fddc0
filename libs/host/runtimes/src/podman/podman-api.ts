// Client for Podman's API, with schemas of the fields that Skein reads.

import { existsSync } from 'node:fs';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import * as z from 'zod';
import type { Labels } from '../containers/container';
import { ImageLabels } from '../containers/image-labels';
import { lanes } from '../containers/lanes';
import { withPodmanComposeRun } from '../containers/one-offs';
import { inspectedPortsSchema } from '../containers/published-ports';
import { mountsSchema } from '../containers/container';
import { SocketClient, type SocketRequest, type SocketResponse } from '../socket-client';

const labelsSchema = z
  .record(z.string(), z.string())
  .nullish()
  .transform((given) => given ?? {});

const summarySchema = z.object({
  Id: z.string(),
  Names: z.array(z.string()),
  State: z.string(),
  /** The result of its health check. */
  Status: z.string().default(''),
  Pid: z.int().default(0),
  /** In seconds. */
  StartedAt: z.number().default(0),
  Image: z.string().default(''),
  /** The protocols of each port. Older releases of Podman lack it. */
  ExposedPorts: z.record(z.string(), z.array(z.string())).nullish(),
  Labels: labelsSchema,
  Networks: z.array(z.string()).nullish(),
  /** It holds the namespaces of its pod. */
  IsInfra: z.boolean().default(false),
  Pod: z.string().default(''),
  PodName: z.string().default(''),
});
export type ContainerSummary = z.output<typeof summarySchema>;

const attachmentSchema = z.object({
  MacAddress: z.string().default(''),
  Aliases: z.array(z.string()).nullish(),
});

const inspectionSchema = z.object({
  Id: z.string(),
  Name: z.string(),
  Created: z.string().default(''),
  /** The id of its image. */
  Image: z.string().optional(),
  IsInfra: z.boolean().default(false),
  Pod: z.string().default(''),
  /** The containers whose namespaces it shares, and those of podman-compose's `depends_on`. */
  Dependencies: z.array(z.string()).nullish(),
  State: z.object({
    Status: z.string(),
    Pid: z.int().default(0),
    StartedAt: z.string().default(''),
    ExitCode: z.int().default(0),
    StoppedByUser: z.boolean().default(false),
    Health: z.object({ Status: z.string() }).nullish(),
  }),
  Config: z.object({
    Hostname: z.string().optional(),
    Image: z.string().default(''),
    Labels: labelsSchema,
    Env: z.array(z.string()).nullish(),
    /** Older releases of Podman lack it. */
    ExposedPorts: z.record(z.string(), z.unknown()).nullish(),
    /** Its interval is in nanoseconds. */
    Healthcheck: z.object({ Interval: z.number().default(0) }).nullish(),
  }),
  HostConfig: z
    .object({
      NetworkMode: z.string().default(''),
      Dns: z.array(z.string()).nullish(),
      RestartPolicy: z.object({ Name: z.string() }).nullish(),
    })
    .prefault({}),
  Mounts: mountsSchema,
  NetworkSettings: z
    .object({
      /** It has the exposed ports too. */
      Ports: z.record(z.string(), z.unknown()).nullish(),
      Networks: z.record(z.string(), attachmentSchema).nullish(),
    })
    .prefault({})
    .transform((settings) => ({
      ...settings,
      published: inspectedPortsSchema.parse(settings.Ports),
    })),
});
export type Inspection = z.output<typeof inspectionSchema>;

const eventSchema = z.object({
  Type: z.string(),
  Action: z.string(),
  Actor: z.object({ ID: z.string(), Attributes: labelsSchema }),
  HealthStatus: z.string().optional(),
});
export type PodmanEvent = z.output<typeof eventSchema>;

const networkSchema = z.object({ driver: z.string(), dns_enabled: z.boolean().default(false) });

/** The limits for a Podman whose answers a rootless user controls. */
export interface AnswerLimits {
  readonly maxBytes: { readonly list: number; readonly inspection: number };
  /** Is told the size of each answer and event. The agent reads on when it has resolved. */
  pace(bytes: number): Promise<void>;
}

/** Podman has answered, and has refused the request. */
export class PodmanRefusal extends SkeinError {}

const callTimeoutMs = 10_000;
/** Podman answers only when the container has started. */
const startTimeoutMs = 300_000;
/** For the labels of a starting container. The first call starts Podman's service. */
const earlyLabelsMs = 3_000;
/** Podman adds these to the labels in an event. */
const addedAttributes = ['image', 'name', 'podId', 'containerExitCode', 'oomKilled', 'error'];
/** A stream of events begins this far back, since it opens only after the request for it. */
const eventsSince = '10s';
const maxErrorLength = 500;

export class PodmanApi {
  /** An inspection waits while its container starts, and a list while any container starts. */
  readonly #client: SocketClient;
  /** For requests that last long, or that must not wait for others. */
  readonly #promptClient: SocketClient;
  readonly #images = new ImageLabels((image) =>
    this.#get(this.#promptClient, `images/${encodeURIComponent(image)}/json`),
  );

  constructor(
    private readonly socket: string,
    private readonly limits?: AnswerLimits,
  ) {
    const timeoutMs = callTimeoutMs;
    this.#client = new SocketClient(socket, { connections: lanes, timeoutMs });
    this.#promptClient = new SocketClient(socket, { connections: Infinity, timeoutMs });
  }

  /** Whether Podman's socket is turned on. */
  get exists(): boolean {
    return existsSync(this.socket);
  }

  close(): void {
    this.#client.close();
    this.#promptClient.close();
  }

  /** Returns the containers in any state. */
  async containers(
    by: Readonly<Record<string, readonly string[]>> = {},
  ): Promise<ContainerSummary[]> {
    const query = new URLSearchParams({ all: 'true', filters: JSON.stringify(by) });
    const answer = await this.#get(this.#client, `containers/json?${query}`, 'list');
    const summaries = z.array(summarySchema).parse(answer);
    return summaries.map((summary) => ({
      ...summary,
      Labels: withPodmanComposeRun(summary.Names[0] ?? '', summary.Labels),
    }));
  }

  /** Returns null if the container does not exist. */
  async container(id: string): Promise<Inspection | null> {
    const answer = await this.#get(this.#client, `containers/${encodeURIComponent(id)}/json`);
    if (answer === null) return null;
    const inspection = inspectionSchema.parse(answer);
    const { Name: name, Image: image, Config: config } = inspection;
    const labels = await this.#writtenLabels(name, config.Labels, image);
    return { ...inspection, Config: { ...config, Labels: labels } };
  }

  /**
   * Returns the labels of a container while Podman waits for the plugin. Podman has locked the
   * container then, and neither inspects nor lists it. But each event of a container has its
   * labels. Returns undefined if Podman does not know the container, as one of another runtime.
   */
  async labelsOfStarting(id: string): Promise<Labels | undefined> {
    const signal = AbortSignal.timeout(earlyLabelsMs);
    const filters = JSON.stringify({ container: [id] });
    // Most containers have just been created, and the journal may be long.
    for (const since of ['1m', '1']) {
      const route = `events?${new URLSearchParams({ stream: 'false', since, filters })}`;
      const text = (await this.#call(this.#promptClient, route, { signal }, 'list'))?.trim();
      if (!text) continue;
      const events = text.split('\n').map((line) => eventSchema.parse(JSON.parse(line)));
      const attributes = Object.assign(
        {},
        ...events.map(({ Actor }) => Actor.Attributes),
      ) as Labels;
      const own = Object.entries(attributes).filter(([key]) => !addedAttributes.includes(key));
      const { name = '', image } = attributes;
      return this.#writtenLabels(name, Object.fromEntries(own), image);
    }
    return undefined;
  }

  /** Whether Podman serves the names of this network itself. */
  async hasNameServer(network: string): Promise<boolean> {
    const answer = await this.#get(this.#client, `networks/${encodeURIComponent(network)}/json`);
    if (answer === null) return false;
    const { driver, dns_enabled: hasDns } = networkSchema.parse(answer);
    return hasDns && driver !== 'skein';
  }

  /** Podman first starts the containers that this one depends on. */
  async start(id: string): Promise<void> {
    const request = { method: 'POST', headersTimeoutMs: startTimeoutMs };
    await this.#call(this.#promptClient, `containers/${encodeURIComponent(id)}/start`, request);
  }

  /** Returns Podman's events. Skips those that cannot be parsed. */
  async *events(signal: AbortSignal): AsyncGenerator<PodmanEvent> {
    const route = `events?${new URLSearchParams({ since: eventsSince })}`;
    const request = { path: pathOf(route), signal, isStream: true, headersTimeoutMs: Infinity };
    const answer = await this.#promptClient.send(request);
    if (answer.statusCode !== 200) throw await this.#refusalOf(answer);
    for await (const line of this.#promptClient.lines(answer)) {
      const event = tryOr(() => eventSchema.parse(JSON.parse(line)), null);
      if (event !== null) yield event;
      await this.limits?.pace(line.length);
    }
  }

  async #writtenLabels(name: string, labels: Labels, image: string | undefined): Promise<Labels> {
    return withPodmanComposeRun(name, await this.#images.written(labels, image));
  }

  /** Returns null if the object does not exist. */
  async #get(client: SocketClient, route: string, size?: 'list'): Promise<unknown> {
    return JSON.parse((await this.#call(client, route, {}, size)) ?? 'null');
  }

  /** Returns the text of the answer, or undefined if the object does not exist. */
  async #call(
    client: SocketClient,
    route: string,
    request: Omit<SocketRequest, 'path'>,
    size: keyof AnswerLimits['maxBytes'] = 'inspection',
  ): Promise<string | undefined> {
    let text: string | undefined;
    try {
      const answer = await client.send({ ...request, path: pathOf(route) });
      if (answer.statusCode >= 400 && answer.statusCode !== 404)
        throw await this.#refusalOf(answer);
      text = await client.text(answer, this.limits?.maxBytes[size]);
      return answer.statusCode === 404 ? undefined : text;
    } catch (cause) {
      if (cause instanceof PodmanRefusal) throw cause;
      throw new SkeinError('unavailable', `Podman has not answered: ${String(cause)}`, { cause });
    } finally {
      await this.limits?.pace(text?.length ?? this.limits.maxBytes[size]);
    }
  }

  async #refusalOf(answer: SocketResponse): Promise<PodmanRefusal> {
    const text = await this.#client.text(answer, this.limits?.maxBytes.inspection);
    const message = `Podman answered ${answer.statusCode}: ${text.slice(0, maxErrorLength)}`;
    return new PodmanRefusal('unavailable', message);
  }
}

function pathOf(route: string): string {
  return `/v4.0.0/libpod/${route}`;
}
