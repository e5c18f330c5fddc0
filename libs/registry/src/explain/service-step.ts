// The steps of a path that concern a service: its backends, its published ports, and where a host's kernel sends its connections. Pure.

import { listed } from '@skein/basics';
import type { Backend, ServiceView } from '@skein/contracts';
import { formatPort, isUnready, memberRemedy, unreadyRemedy } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import { step, unknownStep, type HostEnd, type Step } from './step';

/** Each costs a request to two agents, and half a page of output. */
export const maxTraced = 8;
const maxNamed = 10;

/** Live backends, on as many hosts as possible. */
export function tracedBackends({ backends }: ServiceView): Backend[] {
  const live = backends.filter(({ state }) => state === 'live');
  const oneOfEachHost = new Map(live.map((backend) => [backend.host, backend])).values();
  return [...new Set([...oneOfEachHost, ...live])].slice(0, maxTraced);
}

/** Returns sentences about how the service may keep the members of a cluster apart. */
export function adviceFor(network: NetworkEntry, service: ServiceView): string[] {
  const { name, live, backends, addresses = [], options, resolvesTo } = service;
  if (resolvesTo !== undefined) return [];
  if (live === 0) return backends.some(isUnready) ? [unreadyRemedy(network, service)] : [];
  if (backends.length > 1 || addresses.length === 0 || options?.hasAddress === true) return [];
  const cause = 'Its only backend connects from another address than the one that its name gives';
  return [cause, memberRemedy(network, name)];
}

export function serviceStep(service: ServiceView, advice: readonly string[] = []): Step {
  const { name, live, suspended, backends, addresses = [] } = service;
  const traced = tracedBackends(service).map((backend) => backend.name);
  const leftOut = backends
    .filter(({ state }) => state !== 'live')
    .slice(0, maxNamed)
    .map((backend) => `${backend.name} (${backend.reason})`);
  const more = suspended > leftOut.length ? ` and ${suspended - leftOut.length} more` : '';
  const leads = addresses.length === 0 ? 'resolves' : `has ${addresses.join(', ')} and leads`;
  const detail = [
    `Service ${name} ${leads} to ${live} of ${live + suspended} backends`,
    ...(traced.length === 0 ? [] : [`Traced: ${traced.join(', ')}`]),
    ...(suspended === 0 ? [] : [`Left out: ${leftOut.join(', ')}${more}`]),
    ...advice,
  ].join('. ');
  return step('service', live > 0, detail, { service: name, live, suspended, traced });
}

/** Whether a client outside the network has a port to connect to, and which address the backends see. */
export function portSteps(
  service: ServiceView,
  client: string,
  subnets: readonly string[],
): Step[] {
  const { network, name, publishing } = service;
  const { ports = [], hostCount = 0, hostFaults = [], masqueraded = [] } = publishing ?? {};
  const facts = { service: name, ports: ports.map(formatPort), hostCount };
  if (ports.length === 0) {
    const remedy =
      publishing?.labelFaults[0] ?? `run \`skein service publish ${network} ${name} PORT:TARGET\``;
    return [step('port', false, `Service ${name} has no published port: ${remedy}`, facts)];
  }
  const published = `Service ${name} has ${listed(facts.ports, maxNamed)}`;
  if (hostCount === 0) {
    const detail = `${published}, but no host that is up has the labels and features to accept a port`;
    return [step('port', false, detail, facts)];
  }
  const isIpv6 = client.includes(':');
  const isOfFamily = (address: string): boolean => address.includes(':') === isIpv6;
  const family = isIpv6 ? 'IPv6' : 'IPv4';
  const refusal = `${published}, but refuses ${family} clients`;
  if (!subnets.some(isOfFamily))
    return [step('port', false, `${refusal}: network ${network} has no ${family} subnet`, facts)];
  if (!ports.some(({ address = client }) => isOfFamily(address)))
    return [step('port', false, `${refusal}: no port is published on such an address`, facts)];
  const seen =
    masqueraded.length === 0
      ? `The backends see the client's address ${client}`
      : `${listed(masqueraded, maxNamed)} see their gateway instead of ${client}: their default route does not use this network (see --outbound)`;
  return [
    step('port', true, `${published} on ${hostCount} host(s)`, facts),
    ...hostFaults.map(({ host, code, message }) =>
      step('port', false, `Host ${host} does not accept a port: ${message}`, { host, code }),
    ),
    step('client', true, seen, { client, masqueraded }),
  ];
}

/** A destination that a host balances. */
export interface Balanced {
  /** As users know it: a service address or a published port. */
  readonly text: string;
  /** The address under which the host's kernel has it. */
  readonly address: string;
  /** The addresses of the backends that should get its new connections. */
  readonly targets: readonly string[];
}

export function balancerStep({ hostId: host, status, digest }: HostEnd, wanted: Balanced): Step {
  const { text, address, targets } = wanted;
  if ('unreachable' in status) {
    const detail = `Where ${host} sends connections to ${text} is unknown: its agent does not answer`;
    return unknownStep('balancer', detail, { host });
  }
  const row = status.rows?.find(({ kind, key }) => kind === 'balancer' && key === address);
  const found = row?.value.split(' ').filter((each) => each !== '') ?? [];
  const facts = { host, destination: text, backends: found.slice(0, maxNamed) };
  const missing = targets.filter((target) => !found.includes(target));
  const extra = found.filter((target) => !targets.includes(target));
  if (row !== undefined && missing.length + extra.length === 0) {
    const does = found.length === 0 ? 'refuses' : 'sends';
    const to = found.length === 0 ? '' : ` to ${listed(found, maxNamed)}`;
    return step('balancer', true, `Host ${host} ${does} connections for ${text}${to}`, facts);
  }
  if (status.digest !== digest) {
    const detail = `Host ${host} has not programmed the latest backends of ${text} yet`;
    return step('balancer', false, detail, facts);
  }
  const fault =
    row === undefined
      ? 'has no entry for it'
      : extra.length > 0
        ? `also uses ${listed(extra, maxNamed)}`
        : `leaves out ${listed(missing, maxNamed)}`;
  const detail = `Host ${host} should balance ${text}, but its kernel ${fault}`;
  return step('balancer', false, detail, facts);
}
