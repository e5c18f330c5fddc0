// Answers the calls of Docker's API that proxies and Prometheus make, in any version, and refuses all others. Pure.

import type { DiscoveryReport } from '@skein/contracts';
import { discoveryReportPath } from '@skein/share';
import type { Catalog } from './catalog';
import { inspectionOf, networkOf, summaryJson } from './docker-objects';
import type { Subscriber } from './events';
import { containerFilters, eventFilters, isNamed, networkFilters, parseFilters } from './filters';
import { Refusal } from './refusal';

/** Clients use this version or an older one. Those of Docker 29 need 1.44. */
export const apiVersion = '1.47';

const signalAdvice = `. To let docker-gen reload nginx, give it nginx's process namespace (pid: service:nginx), and use -notify "kill -HUP 1"`;

export interface ApiSources {
  readonly catalog: Catalog;
  readonly hostName: string;
  readonly hasAgent: () => boolean;
}

/** A body in pieces, or a stream of events. */
export type Answer =
  | { readonly status: number; readonly type: string; readonly body: readonly string[] }
  | Omit<Subscriber, 'send'>;

/** `target` is the path with its query. */
export function answerOf(method: string, target: string, sources: ApiSources): Answer {
  try {
    const [, path = '', query = ''] = /^(?:\/v[\d.]+(?=\/))?([^?]*)\??(.*)$/s.exec(target) ?? [];
    const isRead = method === 'GET' || (method === 'HEAD' && path === '/_ping');
    const answer = isRead ? read(path, new URLSearchParams(query), sources) : undefined;
    if (answer !== undefined) return answer;
    const message = `Skein's discovery socket does not answer ${method} ${path}: it only lists containers, networks and events${path.endsWith('/kill') ? signalAdvice : ''}`;
    throw new Refusal(isRead ? 404 : 403, message);
  } catch (thrown) {
    if (thrown instanceof Refusal) return json({ message: thrown.message }, thrown.status);
    throw thrown;
  }
}

function read(path: string, query: URLSearchParams, sources: ApiSources): Answer | undefined {
  const { catalog, hostName } = sources;
  switch (path) {
    case '/_ping':
      return { status: 200, type: 'text/plain; charset=utf-8', body: ['OK'] };
    case '/version':
      return json({ Version: 'skein', ApiVersion: apiVersion, MinAPIVersion: '1.12', Os: 'linux' });
    case '/info': {
      const { length } = catalog.offered;
      const counts = { Containers: length, ContainersRunning: length };
      const Swarm = { LocalNodeState: 'inactive' };
      return json({ Name: hostName, ...counts, OSType: 'linux', Swarm });
    }
    case '/containers/json':
      return listContainers(catalog, query);
    case '/networks':
    case '/networks/': {
      const isWanted = parseFilters(query.get('filters'), networkFilters);
      return json(catalog.networks.filter(isWanted).map(networkOf));
    }
    case '/events':
      if (query.get('until')) throw new Refusal(400, "the parameter 'until' is not supported");
      return { sinceMs: sinceOf(query), wants: parseFilters(query.get('filters'), eventFilters) };
    case discoveryReportPath:
      return json(reportOf(sources));
    default:
      return inspect(path, catalog);
  }
}

/** `all` has no effect: some proxies would send requests to any container in the list. */
function listContainers(catalog: Catalog, query: URLSearchParams): Answer {
  const isWanted = parseFilters(query.get('filters'), containerFilters);
  const limit = Number(query.get('limit'));
  if (!Number.isInteger(limit)) throw new Refusal(400, 'invalid limit: expected a whole number');
  const containers = catalog.offered
    .filter(isWanted)
    .sort((a, b) => b.createdAt - a.createdAt || (a.id < b.id ? -1 : 1))
    .slice(0, limit > 0 ? limit : undefined);
  const entries = containers.flatMap((each) => [',', summaryJson(each)]).slice(1);
  return { status: 200, type: 'application/json', body: ['[', ...entries, ']\n'] };
}

function inspect(path: string, catalog: Catalog): Answer | undefined {
  const [, containerName, networkName] =
    /^\/containers\/\/?([^/]+)\/json$|^\/networks\/([^/]+)$/.exec(path) ?? [];
  if (containerName !== undefined) {
    const container = catalog.find(containerName);
    if (container === undefined) throw new Refusal(404, `No such container: ${containerName}`);
    return json(inspectionOf(container));
  }
  if (networkName === undefined) return undefined;
  const network = catalog.networks.find((each) => isNamed(each, networkName));
  if (network === undefined) throw new Refusal(404, `network ${networkName} not found`);
  return json(networkOf(network));
}

function sinceOf(query: URLSearchParams): number | undefined {
  const since = query.get('since');
  if (!since) return undefined;
  if (/^\d{1,12}(\.\d+)?$/.test(since)) return Number(since) * 1_000;
  throw new Refusal(400, "invalid value for 'since': expected seconds since 1970");
}

function reportOf({ catalog, hasAgent }: ApiSources): DiscoveryReport {
  const networks = catalog.networks.map(({ name }) => name).sort();
  return { hasAgent: hasAgent(), networks, containers: catalog.rows() };
}

function json(value: unknown, status = 200): Answer {
  return { status, type: 'application/json', body: [`${JSON.stringify(value)}\n`] };
}
