// The inspections of Podman's containers. Its list lacks variables, exposed ports and options. These never change, so a container is
// inspected again only for an endpoint that its last inspection did not have.

import * as z from 'zod';
import type { Inspected } from '../container-listing';
import { keepsData, mountsSchema } from '../projects/kept-data';
import type { SocketClient } from '../socket-client';
import { getFromPodman } from './podman-api';

/** A container in Podman's list. */
interface Listed {
  readonly Id: string;
  readonly Names: readonly string[];
  /** The result of its health check. */
  readonly Status: string;
}

interface Settings {
  readonly hostname: string | undefined;
  readonly restartPolicy: string | undefined;
  readonly dependencies: readonly string[];
}

const portsSchema = z.record(z.string(), z.unknown()).nullish();
const inspectionSchema = z.object({
  Created: z.string(),
  Config: z.object({
    Hostname: z.string().optional(),
    Image: z.string().default(''),
    Labels: z.record(z.string(), z.string()).nullish(),
    Env: z.array(z.string()).nullish(),
    /** Older releases of Podman lack it. */
    ExposedPorts: portsSchema,
  }),
  HostConfig: z
    .object({
      NetworkMode: z.string().default(''),
      Dns: z.array(z.string()).nullish(),
      RestartPolicy: z.object({ Name: z.string() }).nullish(),
    })
    .nullish(),
  Mounts: mountsSchema,
  /** podman-compose turns `depends_on` into these ids. */
  Dependencies: z.array(z.string()).nullish(),
  NetworkSettings: z.object({
    /** Published and exposed ones. */
    Ports: portsSchema,
    Networks: z.record(z.string(), z.object({ MacAddress: z.string().default('') })).nullish(),
  }),
});
type Inspection = z.output<typeof inspectionSchema>;

const networkSchema = z.object({ driver: z.string(), dns_enabled: z.boolean().default(false) });

export class PodmanInspections {
  /** By container, with the MAC addresses of the endpoints for which it was inspected. */
  #known = new Map<string, { readonly inspection: Inspection; readonly macs: string[] }>();

  /** By container: its networks, and those of them in which Podman serves names. */
  #withDns = new Map<string, { readonly all: string; readonly names: string[] }>();

  constructor(private readonly client: SocketClient) {}

  keepOnly(containers: readonly Listed[]): void {
    const ids = new Set(containers.map(({ Id }) => Id));
    this.#known = new Map([...this.#known].filter(([id]) => ids.has(id)));
    this.#withDns = new Map([...this.#withDns].filter(([id]) => ids.has(id)));
  }

  /** The containers of one endpoint in a fixed order, and Podman's name for its network. */
  async of(
    members: readonly Listed[],
    mac: string,
  ): Promise<{ containers: Inspected[]; engineName: string | undefined }> {
    const containers: Inspected[] = [];
    let engineName: string | undefined;
    for (const { Id, Names, Status } of members.toSorted((a, b) => (a.Id < b.Id ? -1 : 1))) {
      const { Created, Config: config, NetworkSettings: settings } = await this.#inspect(Id, mac);
      const networks = Object.entries(settings.Networks ?? {});
      engineName ??= networks.find(([, { MacAddress }]) => MacAddress === mac)?.[0];
      const ExposedPorts = { ...settings.Ports, ...config.ExposedPorts };
      const Config = { ...config, Labels: config.Labels ?? {}, ExposedPorts };
      containers.push({ Id, Name: Names[0] ?? Id, Created, State: { Health: { Status } }, Config });
    }
    return { containers, engineName };
  }

  async settingsOf({ Id }: Listed): Promise<Settings> {
    const { Config, HostConfig, Dependencies } = await this.#inspect(Id);
    const restartPolicy = HostConfig?.RestartPolicy?.Name;
    return { hostname: Config.Hostname, restartPolicy, dependencies: Dependencies ?? [] };
  }

  /** Whether one of the containers keeps data on this host. */
  async keepData(containers: readonly Listed[]): Promise<boolean> {
    for (const { Id } of containers) if (keepsData((await this.#inspect(Id)).Mounts)) return true;
    return false;
  }

  /** The id of the container whose network namespace this one uses. */
  async networkOwnerOf({ Id }: Listed): Promise<string | undefined> {
    return /^container:(.+)/.exec((await this.#inspect(Id)).HostConfig?.NetworkMode ?? '')?.[1];
  }

  /** With netavark, Podman leaves `--dns` to the network's own name server, and does not tell a plugin. */
  async nameServersOf(id: string): Promise<string[]> {
    return (await this.#inspect(id)).HostConfig?.Dns ?? [];
  }

  /** Returns those of the container's networks that have Podman's own name server. */
  async networksWithDns(id: string, networks: readonly string[]): Promise<string[]> {
    const known = this.#withDns.get(id);
    if (known?.all === networks.join()) return known.names;
    const names: string[] = [];
    for (const name of networks) {
      const answer = await getFromPodman(this.client, `networks/${encodeURIComponent(name)}/json`);
      const { driver, dns_enabled: hasDns } = networkSchema.parse(answer);
      if (hasDns && driver !== 'skein') names.push(name);
    }
    this.#withDns.set(id, { all: networks.join(), names });
    return names;
  }

  async #inspect(id: string, mac?: string): Promise<Inspection> {
    const known = this.#known.get(id);
    if (known !== undefined && (mac === undefined || known.macs.includes(mac)))
      return known.inspection;
    const inspection = inspectionSchema.parse(
      await getFromPodman(this.client, `containers/${id}/json`),
    );
    this.#known.set(id, { inspection, macs: [...(known?.macs ?? []), mac ?? ''] });
    return inspection;
  }
}
