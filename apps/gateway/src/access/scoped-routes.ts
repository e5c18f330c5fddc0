// What a token for some networks may ask, and what it sees of the answers. A route that is not
// listed here is closed to it. Creating an endpoint is closed, since it can name any sandbox.

import { SkeinError } from '@skein/contracts';
import type { HistoryEvent, HostView, Problem } from '@skein/contracts';
import { kindOf } from '@skein/problems';
import { parsePorts } from '@skein/share';
import { notForNetworks, type NetworkScope } from './network-scope';

/** Besides this, a `network` in the path or the query must be one of the token's. */
export interface ScopedRoute {
  /** The query must name a network. */
  readonly needsNetwork?: true;
  /** Throws if the token may not send this body. */
  readonly check?: (body: never, scope: NetworkScope) => void;
  /** Returns what the token may see of the reply. */
  readonly shown?: (reply: never, scope: NetworkScope) => unknown;
}

const asTheyAre = [
  ...['getNetwork', 'networkAddresses', 'listEndpoints', 'getEndpoint', 'removeDevice'],
  ...['listServices', 'getService', 'declareService', 'updateService', 'withdrawService'],
  ...['moveService', 'unpublishPorts', 'listRecords', 'changeRecords'],
  ...['getPolicy', 'applyPolicy', 'addRule', 'deleteRule', 'listFlows', 'suggestPolicy'],
  // Only the token that has opened a connection can use it.
  ...['openForward', 'readForward', 'writeForward', 'readForwardBytes', 'writeForwardBytes'],
  ...['closeForward', 'showOwnToken'],
  // It takes its filter from `eventFilter`.
  'streamEvents',
  // It asks only for the events of the token's networks.
  'listNewestEvents',
];

export const scopedRoutes: Readonly<Record<string, ScopedRoute>> = {
  ...Object.fromEntries(asTheyAre.map((operation) => [operation, {}])),
  listNetworks: {
    shown: async ({ revision }: { revision: number }, scope) => ({
      networks: await scope.networks(),
      revision,
    }),
  },
  updateNetwork: {
    // The other options give its containers more of the hosts, or of their networks.
    check: ({ policy: _, labels = {}, ...others }: { policy?: string; labels?: object }) => {
      if ([...Object.values(others), ...Object.values(labels)].some((value) => value !== undefined))
        throw notForNetworks('change another option than the policy');
    },
  },
  publishPorts: { check: demandAllowedPorts },
  listHosts: {
    shown: ({ hosts, ...page }: { hosts: HostView[] }) => ({
      ...page,
      hosts: hosts.map(shownHost),
    }),
  },
  listBriefEndpoints: { needsNetwork: true },
  listDevices: { needsNetwork: true },
  showAddress: { needsNetwork: true },
  getServiceTraffic: { needsNetwork: true },
  listProblems: {
    shown: ({ problems, ...rest }: { problems: Problem[] }, { names }) => ({
      ...rest,
      problems: problems.flatMap((problem) => shownProblem(problem, names)),
    }),
  },
};

function demandAllowedPorts({ ports }: { ports: readonly string[] }, scope: NetworkScope): void {
  for (const { port: first, count = 1 } of ports.flatMap((text) => parsePorts(text))) {
    for (let port = first; port < first + count; port++)
      if (!scope.ports.includes(port))
        throw notForNetworks(`publish port ${port}, unless it was created with --port ${port}`);
  }
}

/** Tells where a container runs, and nothing of what else runs there. */
function shownHost({ id, name, state, since, epoch, revision, programmed }: HostView): HostView {
  const withheld = { vtep: '0.0.0.0', gossip: '', bootId: '', underlayMtu: 0, labels: {} };
  const counts = { networks: 0, endpoints: 0, repairs: 0 };
  return { id, name, state, since, epoch, revision, programmed, ...withheld, ...counts };
}

/** The detail of a problem may name another network, so the token gets the text of its kind. */
function shownProblem(problem: Problem, names: readonly string[]): Problem[] {
  const { code, severity, subjectKind, subject, network, hosts, since, isMuted, isNote } = problem;
  const isOfNetwork = subjectKind !== 'cluster' && subjectKind !== 'host';
  if (!isOfNetwork || !names.includes(network ?? '')) return [];
  const [title, detail] = [subject, kindOf(code)?.text ?? code];
  return [
    { code, severity, subjectKind, subject, title, detail, network, hosts, since, isMuted, isNote },
  ];
}

/** The events that it passes must be asked in their order. */
export async function eventFilter(
  scope: NetworkScope,
): Promise<(event: Pick<HistoryEvent, 'type' | 'body'>) => boolean> {
  const ids = new Set<unknown>((await scope.networks()).map(({ id }) => id));
  return ({ type, body }) => {
    const isOwnName = scope.names.some((name) => name === body['name']);
    if (type === 'network.created' && isOwnName) ids.add(body['networkId']);
    if (type === 'host.up' || type === 'host.down') return true;
    // The reason of a repair may name an interface of another network.
    return type !== 'kernel.repaired' && ids.has(body['networkId']);
  };
}

const withheldText = 'Only a token for the whole cluster can read why';

/** The faults of a host, and those of a port's label, may name whoever else has that port. */
export function withoutForeignTexts(value: unknown, isFault = false): unknown {
  if (Array.isArray(value)) return value.map((item) => withoutForeignTexts(item, isFault));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).map(([name, field]: [string, unknown]) => {
    if (name === 'labelFaults' && Array.isArray(field))
      return [name, field.map(() => withheldText)];
    if (name === 'message' && isFault) return [name, withheldText];
    return [name, withoutForeignTexts(field, name === 'hostFaults' || name === 'faults')];
  });
  return Object.fromEntries(fields);
}

export function withoutForeignError(thrown: unknown): never {
  if (SkeinError.from(thrown).code !== 'port_taken') throw thrown;
  throw new SkeinError('port_taken', 'Another service has this port', { field: 'ports' });
}
