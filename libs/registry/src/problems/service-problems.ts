// The problems of services: whether their names and their published ports lead anywhere.

import { listed } from '@skein/basics';
import type { ServiceView } from '@skein/contracts';
import { inNetwork, raise, type RaisedProblem } from '@skein/problems';
import { formatPort, splitServiceId, unreadyRemedy } from '@skein/share';
import type { Domain } from '../domain';
import { settingFaultsOf } from '../services/service-view';
import type { KnownService, NetworkEntry } from '../state/entries';
import { subjectOf } from './container-problems';
import { OutsideRules } from './outside-rules';

/** Most databases pass their first health check within this time. */
const longStartMs = 120_000;
/** A check that has passed before, and fails now, needs no such time. */
const longFailureMs = 10_000;
/** A replica that is recreated, or whose host reboots, is usually back within this time. */
const longAloneMs = 120_000;

export function serviceProblems(domain: Domain, network: NetworkEntry): RaisedProblem[] {
  const services = [...domain.view.state.servicesOf(network.id).values()];
  const ofServices = services.filter(mayHaveProblem).flatMap((service) => {
    const view = domain.services.viewOf(network, service);
    const subject = inNetwork(network.name, 'service', service.name);
    const faults = settingFaultsOf(network, service, view.options);
    return [
      ...faults.map((fault) => raise('option_ignored.service', subject, { fault })),
      ...unreadyProblems(network, view),
      ...aloneProblems(view),
      ...portProblems(domain, network, service, view),
    ];
  });
  return [...ofServices, ...refusedLabels(domain, network)];
}

/** Rules out most services before their labels are read. */
function mayHaveProblem({ record, published, members }: KnownService): boolean {
  if (record !== undefined || published !== undefined) return true;
  return [...members.values()].some(
    ({ unready, labels }) =>
      unready !== undefined || Object.keys(labels).some((key) => key.startsWith('skein.service.')),
  );
}

function refusedLabels(domain: Domain, network: NetworkEntry): RaisedProblem[] {
  const { view, portLabels, allowances } = domain;
  const ofPorts = [...portLabels.faults].flatMap(([id, faults]) => {
    const [networkId, name] = splitServiceId(id);
    if (networkId !== network.id) return [];
    const subject = inNetwork(network.name, 'service', name);
    return faults.map((fault) => raise('port_refused', subject, { fault }));
  });
  const ofAddresses = [...view.endpointsWithAddressLabels()].flatMap((id) => {
    const endpoint = view.state.endpointsOf(network.id).get(id);
    const fault = endpoint && allowances.labelFaultOf(id);
    if (!fault) return [];
    const values = { name: endpoint.name, fault };
    return raise('label_ignored.address', subjectOf(network.name, endpoint), values);
  });
  return [...ofPorts, ...ofAddresses];
}

export function unreadyProblems(
  network: Pick<NetworkEntry, 'name' | 'services'>,
  service: ServiceView,
): RaisedProblem[] {
  const { name, unreadyForMs = 0, resolvesTo, live, backends } = service;
  const subject = inNetwork(network.name, 'service', name);
  if (backends.length > 0 && backends.every(({ reason }) => reason === 'paused'))
    return [raise('service_unready.paused', subject, { name })];
  const isStarting = backends.some(({ reason }) => reason === 'starting');
  if (unreadyForMs < (isStarting ? longStartMs : longFailureMs)) return [];
  if (resolvesTo !== undefined || live > 0)
    return [
      raise('service_unready.reached', subject, { name, verb: resolvesTo ? 'resolves' : 'leads' }),
    ];
  const advice = unreadyRemedy(network, service);
  return [raise('service_unready.unreached', subject, { name, advice })];
}

/** Names a service with one container and an address that `--services auto` has left it. */
export function aloneProblems(service: ServiceView): RaisedProblem[] {
  const { network, name, aloneForMs = 0, resolvesTo } = service;
  if (aloneForMs < longAloneMs || resolvesTo !== undefined) return [];
  return [raise('service_alone', inNetwork(network, 'service', name), {})];
}

function portProblems(
  { view }: Domain,
  network: NetworkEntry,
  service: KnownService,
  { name, publishing, backends }: ServiceView,
): RaisedProblem[] {
  const { state } = view;
  const { ports = [], unsupportedHosts = [] } = publishing ?? {};
  if (ports.length === 0) return [];
  const subject = inNetwork(network.name, 'service', name);
  const portsText = listed(ports.map(formatPort));
  const problems: RaisedProblem[] = [];
  if (service.accepted.size === 0 || unsupportedHosts.length > 0) {
    const id = unsupportedHosts.length > 0 ? 'port_without_host.some' : 'port_without_host.none';
    const values = { hosts: listed(unsupportedHosts), ports: portsText };
    problems.push(raise(id, subject, values, { hosts: unsupportedHosts }));
  }
  const running = backends.filter(({ reason }) => reason !== 'stopped' && reason !== 'host_down');
  if (running.length === 0) {
    const stopped = view.stoppedNote(network.id, name);
    // The port of a label stays for a while after its containers were removed on purpose.
    const isOfLabel = ports.every(({ fromLabel }) => fromLabel);
    if (isOfLabel && backends.length === 0 && stopped === '') return problems;
    const hosts = backends.map(({ host }) => host);
    problems.push(raise('port_without_backend', subject, { ports: portsText, stopped }, { hosts }));
  }
  const endpoint = state.endpoint(running[0]?.endpointId ?? '');
  if (network.policy !== 'deny' || endpoint === undefined) return problems;
  const rules = new OutsideRules(state, network);
  for (const port of ports.filter((published) => !rules.allowSomebody(endpoint, published))) {
    problems.push(
      raise('port_without_rule', subject, rules.problemValues(endpoint, port, 'outside')),
    );
  }
  return problems;
}
