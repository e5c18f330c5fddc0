// The routes of Podman's API that the agent uses, on a real socket.

import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';

export interface SimulatedContainer {
  readonly name: string;
  state?: string;
  pid?: number;
  health?: string;
  checkIntervalMs?: number;
  labels?: Record<string, string>;
  policy?: string;
  hasRun?: boolean;
  isStoppedByUser?: boolean;
  /** The name of the container whose network namespace it uses. */
  owner?: string;
  pod?: string;
  isInfra?: boolean;
  ports?: object;
  aliases?: string[];
}

export const idOf = (name: string): string => Buffer.from(name).toString('hex').padEnd(64, '0');
export const mac = '02:00:00:00:00:01';

export class SimulatedPodman {
  containers: SimulatedContainer[] = [];
  /** The method and the route of each request, such as `GET containers/json`. */
  readonly requests: string[] = [];
  readonly started: string[] = [];
  /** Returns the status of the answer to a request. */
  statusOf: (request: string) => number = () => 200;
  readonly #server: Server;
  readonly #streams = new Set<ServerResponse>();

  constructor() {
    this.#server = createServer(({ method, url = '' }, response) => {
      const { pathname, searchParams } = new URL(url, 'http://podman');
      const route = pathname.replace('/v4.0.0/libpod/', '');
      this.requests.push(`${method} ${route}`);
      response.statusCode = this.statusOf(`${method} ${route}`);
      if (response.statusCode === 200) this.#answer(route, searchParams, response);
      else response.end('refused');
    });
  }

  get isFollowed(): boolean {
    return this.#streams.size > 0;
  }

  async listen(socket: string): Promise<void> {
    await once(this.#server.listen(socket), 'listening');
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  /** Changes a container. Without an action, Podman sends no event for that. */
  change(name: string, facts: Partial<SimulatedContainer>, action?: string): void {
    const container = Object.assign(this.containers.find((own) => own.name === name) ?? {}, facts);
    const Actor = { ID: idOf(name), Attributes: {} };
    const event = { Type: 'container', Action: action, Actor, HealthStatus: container.health };
    if (action) for (const stream of this.#streams) stream.write(`${JSON.stringify(event)}\n`);
  }

  #answer(route: string, query: URLSearchParams, response: ServerResponse): void {
    const [kind, id, verb] = route.split('/');
    const container = this.containers.find(({ name }) => idOf(name) === id);
    response.on('close', () => this.#streams.delete(response));
    if (kind === 'events')
      return this.#streams.add(response.writeHead(200)) && response.flushHeaders();
    if (id === 'json') return void response.end(JSON.stringify(this.#list(query)));
    if (container === undefined) return void response.writeHead(404).end();
    if (verb === 'start') {
      this.started.push(container.name);
      container.state = 'running';
    }
    response.end(JSON.stringify(inspectionOf(container)));
  }

  #list(query: URLSearchParams): object[] {
    const { id, pod, network } = JSON.parse(query.get('filters') ?? '{}') as Record<
      string,
      string[]
    >;
    return this.containers
      .filter(({ name }) => id?.some((pattern) => new RegExp(pattern).test(idOf(name))) ?? true)
      .filter((own) => pod?.includes(own.pod ?? '') ?? true)
      .filter(({ owner = '' }) => network?.includes(`container:${idOf(owner)}`) ?? true)
      .map((own) => ({
        Id: idOf(own.name),
        Names: [own.name],
        State: own.state ?? 'running',
        Status: own.health,
        Pid: own.pid,
        Labels: own.labels,
        Networks: own.owner ? [] : ['web'],
        IsInfra: own.isInfra,
        Pod: own.pod,
        PodName: own.pod,
      }));
  }
}

function inspectionOf(container: SimulatedContainer): object {
  const { name, state = 'running', health, owner, hasRun = true, checkIntervalMs = 0 } = container;
  return {
    Id: idOf(name),
    Name: name,
    IsInfra: container.isInfra,
    Pod: container.pod,
    Dependencies: owner ? [idOf(owner)] : [],
    State: {
      Status: state,
      Pid: container.pid,
      StartedAt: hasRun ? '2026-01-01T00:00:00Z' : '0001-01-01T00:00:00Z',
      StoppedByUser: container.isStoppedByUser,
      Health: { Status: health ?? '' },
    },
    Config: { Labels: container.labels, Healthcheck: { Interval: checkIntervalMs * 1e6 } },
    HostConfig: {
      NetworkMode: owner ? `container:${idOf(owner)}` : 'bridge',
      RestartPolicy: { Name: container.policy ?? '' },
    },
    NetworkSettings: {
      Ports: container.ports,
      Networks: owner ? {} : { web: { MacAddress: mac, Aliases: container.aliases } },
    },
  };
}
