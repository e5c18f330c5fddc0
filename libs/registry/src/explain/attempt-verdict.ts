// What has happened to a connection, from its result and from what the hosts have traced. Pure.

import {
  attemptLimits,
  fastPathRemedy,
  type Attempt,
  type Dialed,
  type TracedPlace,
} from '@skein/contracts';

export type HostPlace = TracedPlace & { readonly host: string };

export interface AttemptFindings {
  readonly source: Attempt['source'] & { readonly id: string };
  /** The ids of the networks of the source's container. */
  readonly networkIds: readonly string[];
  readonly address: string;
  readonly port: number;
  readonly dialed: Dialed;
  readonly places: readonly HostPlace[];
  /** The hosts without a trace, each as a sentence. */
  readonly gaps: readonly string[];
}

type Verdict = Pick<Attempt, 'outcome' | 'detail' | 'rule' | 'listeners'>;

/** The purposes of Skein's tables, by the ends of their names. */
const purposes: Readonly<Record<string, string>> = {
  policy: "The network's policy does not allow it",
  services: 'The service has no backend that serves',
  sources: 'The container sends from an address that is not its own',
  confined: "The policy deny or an egress route closes Docker's bridge for this container",
  egress: 'Its route has no egress host that this host reaches',
  uplink: 'The network lacks --outbound or --host-access',
  uplinks: 'Containers reach other networks and bridges only through published ports',
};

export function attemptOf(findings: AttemptFindings): Attempt {
  const { source, address, port, dialed, places } = findings;
  const path = places
    .filter(({ request, rule }) => request ?? rule)
    .toSorted((one, other) => rankOf(one, findings) - rankOf(other, findings));
  const target = path.find(({ request }) => request?.state === 'delivered' && !request.isInVxlan);
  const last = target ?? path.findLast(({ request }) => request);
  const verdict = verdictOf(findings, path, last);
  const gaps = [
    ...places.flatMap((place) => (place.gap ? `In ${placeText(place)}, ${place.gap}` : [])),
    ...findings.gaps,
  ];
  const isExplained = !['refused', 'unreachable', 'no-answer'].includes(verdict.outcome);
  return {
    ...verdict,
    detail: [verdict.detail, ...(isExplained ? [] : gaps)].join('. '),
    source: { endpoint: source.endpoint, host: source.host },
    address,
    port,
    elapsedMs: dialed.elapsedMs,
    backend:
      target?.namespace === 'container' ? { endpoint: target.name, host: target.host } : undefined,
    lastSeen: last?.request && { ...identityOf(last), ...last.request },
    gaps,
  };
}

function verdictOf(
  { source, address, port, dialed: { error, elapsedMs, isFlowLost } }: AttemptFindings,
  path: readonly HostPlace[],
  last: HostPlace | undefined,
): Verdict {
  const to = socketText({ address, port });
  const whereabouts = last === undefined ? 'No trace has seen the request' : sightingText(last);
  if (isFlowLost === true) {
    const detail = `${to} has accepted the connection, but later packets got no answer`;
    return { outcome: 'no-answer', detail: `${detail}; ${fastPathRemedy}` };
  }
  if (error === undefined) {
    const detail = `Connected to ${to} in ${elapsedMs} ms. ${whereabouts}`;
    return { outcome: 'connected', detail };
  }
  const dropping =
    path.find(({ rule }) => rule?.isReply === false) ?? path.find(({ rule }) => rule);
  // A rule may also drop the reset of a closed port, which is then not the first cause.
  const closed = dropping?.rule?.isReply === false ? undefined : last && closedPort(last);
  if (closed !== undefined) return closed;
  if (dropping?.rule !== undefined) return byRule(dropping, dropping.rule, to, error);
  if (error === 'ETIMEDOUT') {
    const detail = `${to} has not answered within ${attemptLimits.connectMs / 1_000} s`;
    return { outcome: 'no-answer', detail: `${detail}. ${whereabouts}` };
  }
  if (error === 'ECONNREFUSED') {
    const detail = `${to} has refused the connection: nothing listens there, or a firewall rejects it`;
    return { outcome: 'refused', detail: `${detail}. ${whereabouts}` };
  }
  if (last === undefined && ['ENETUNREACH', 'EADDRNOTAVAIL'].includes(error))
    return { outcome: 'no-route', detail: `${source.endpoint} has no route to ${address}` };
  return { outcome: 'unreachable', detail: `${to} is unreachable (${error}). ${whereabouts}` };
}

function closedPort(place: HostPlace): Verdict | undefined {
  const { request, listeners } = place;
  if (request === undefined || listeners === undefined) return undefined;
  const { address, port, state, device } = request;
  const anyAddress = address.includes(':') ? '::' : '0.0.0.0';
  if (listeners.includes(address) || listeners.includes(anyAddress)) return undefined;
  const where =
    state === 'delivered'
      ? placeText(place)
      : `the container ${address} on the bridge ${device} of host ${place.host}`;
  if (listeners.length === 0) {
    const detail = `Nothing listens on port ${port} in ${where}`;
    return { outcome: 'nothing-listens', listeners, detail };
  }
  const detail = `In ${where}, the server on port ${port} listens only on ${listeners.join(', ')}, but the request came to ${address}. Let it listen on ${anyAddress}`;
  return { outcome: 'listens-elsewhere', listeners, detail };
}

function byRule(
  place: HostPlace,
  rule: NonNullable<HostPlace['rule']>,
  to: string,
  error: string,
): Verdict {
  const { family, table, chain, text, isReply, isOfSkein } = rule;
  const isSilent = error === 'ETIMEDOUT';
  const action = `${isSilent ? 'dropped' : 'refused'} the ${isReply ? 'reply from' : 'request to'}`;
  const purpose = isOfSkein ? purposes[table.replace(/.*-/, '')] : undefined;
  const sentences = [
    `A rule ${isOfSkein ? 'of Skein ' : ''}in ${placeText(place)} has ${action} ${to}`,
    `Table ${family} ${table}, chain ${chain}: \`${text}\``,
    ...(purpose === undefined ? [] : [purpose]),
  ];
  return {
    outcome: isSilent ? 'dropped' : 'refused-by-rule',
    detail: sentences.join('. '),
    rule: { ...identityOf(place), ...rule },
  };
}

/** The events of different namespaces have no common clock, so the topology gives their order. */
function rankOf({ host, namespace, id = '' }: HostPlace, { source, networkIds }: AttemptFindings) {
  const inward = ['host', 'network', 'container'].indexOf(namespace);
  if (host !== source.host) return 5 + inward;
  if (id === source.id) return 0;
  return networkIds.includes(id) ? 1 : 2 + inward;
}

function sightingText(place: HostPlace): string {
  const { state, device, isInVxlan, ...destination } = place.request as NonNullable<
    HostPlace['request']
  >;
  const form = `${isInVxlan ? 'inside a VXLAN packet ' : ''}for ${socketText(destination)}`;
  const where = placeText(place);
  if (state === 'delivered') return `The request has reached ${where}, ${form}`;
  if (state === 'entered') return `The request was last seen inside ${where}, ${form}`;
  return `The request has left ${where}${device ? ` through ${device}` : ''}, ${form}`;
}

const identityOf = ({ host, namespace, name }: HostPlace) => ({ host, namespace, name });

function placeText({ namespace, name, host }: HostPlace): string {
  return namespace === 'host' ? `host ${host}` : `${namespace} ${name} on ${host}`;
}

function socketText({ address, port }: { address: string; port: number }): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port}`;
}
