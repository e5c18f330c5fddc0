// skein service …: names for several endpoints of a network.

import type { ServiceView } from '@skein/contracts';
import { fields, time } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { portsText, reasonText } from '@skein/gateway-client';
import {
  formatServiceCheck,
  parseServiceCheck,
  shownNameOf,
  type ServiceOptions,
} from '@skein/share';
import { labelChanges } from '../framework/command-options';
import { demandConsent, type Session } from '../framework/session';
import { warningLines } from './service-ports';
import { causeText, labelsText } from '../output/texts';
import { showWithProblems } from '../problem/shown-problems';

export interface ServiceFlags {
  readonly affinity?: 'client' | 'none';
  readonly preferLocal?: boolean;
  readonly check?: string;
  readonly resetOnFailure?: boolean;
  readonly address?: boolean;
  readonly label?: Record<string, string>;
  readonly removeLabel?: string[];
}

const route = '/v1/networks/{network}/services/{service}';

export async function list({ api, out }: Session, network: string) {
  const services = await api.list('/v1/networks/{network}/services', 'services', { network });
  const nameOf = ({ name, sharedName, host }: ServiceView['backends'][number]): string =>
    shownNameOf({ name, host, shared: { name: sharedName } });
  const rows = services.map((service) => ({
    service: service.name,
    live: service.live,
    suspended: service.suspended,
    backends: service.backends.map(nameOf).join(', '),
    declared: time(service.declared?.at),
    addresses: service.addresses?.join(', '),
    ports: portsText(service.publishing),
    expires: time(service.expiresAt),
  }));
  const none = 'no services; create one with `skein attach … --service <name>`';
  out.showTable({ services }, rows, none);
}

export async function show(session: Session, network: string, service: string) {
  const { api, out } = session;
  const found = await api.get(route, { network, service });
  const subject = `${found.network}/${found.name}`;
  await showWithProblems(session, found, { subject }, () => describe(found, out));
}

export async function declare(
  { api, out }: Session,
  network: string,
  name: string,
  flags: ServiceFlags,
) {
  const given = Object.entries(optionsOf(flags)).filter(([, value]) => value != null);
  const options = given.length === 0 ? undefined : Object.fromEntries(given);
  const body = { name, labels: flags.label, options };
  const made = await api.post('/v1/networks/{network}/services', body, { network });
  const addresses = made.addresses?.length ? ` with ${made.addresses.join(', ')}` : '';
  out.show(made, () => [
    `service ${name} created at revision ${made.revision}${addresses}`,
    ...warningLines(made),
  ]);
}

export async function update(
  { api, out }: Session,
  network: string,
  service: string,
  flags: ServiceFlags,
) {
  if (Object.keys(flags).length === 0) {
    const message = 'Nothing to change: see `skein service update --help` for the options';
    throw new SkeinError('invalid_request', message);
  }
  const body = { options: optionsOf(flags), labels: labelChanges(flags) };
  const changed = await api.patch(route, body, { network, service });
  out.show(changed, () => describe(changed, out));
}

export async function withdraw(
  { api, out }: Session,
  network: string,
  service: string,
  { yes = false }: { yes?: boolean },
) {
  if (!(await demandConsent(`Delete service ${service} of ${network}?`, yes))) return;
  const gone = await api.delete(route, { network, service });
  out.show(gone, () => `service ${service} deleted at revision ${gone.revision}`);
}

/** An option that is null is turned off. */
export function optionsOf({ affinity, preferLocal, check, resetOnFailure, address }: ServiceFlags) {
  const isUnchecked = check?.trim().toLowerCase() === 'none';
  return {
    affinity: affinity === 'none' ? null : affinity,
    prefersLocal: preferLocal,
    resetsOnFailure: resetOnFailure,
    hasAddress: address,
    check: isUnchecked ? null : check === undefined ? undefined : parseServiceCheck(check),
  };
}

/** The reverse of `optionsOf`. */
export function flagsOf(options: ServiceOptions = {}) {
  const { affinity, prefersLocal, check, resetsOnFailure, hasAddress } = options;
  return {
    affinity,
    preferLocal: prefersLocal,
    check: check && formatServiceCheck(check),
    resetOnFailure: resetsOnFailure,
    address: hasAddress,
  };
}

function describe(service: ServiceView, out: Session['out']): string {
  const { addresses = [], options = {}, labels, declared, expiresAt } = service;
  const owner = service.backends.find(({ endpointId }) => endpointId === service.resolvesTo);
  const facts = fields([
    ['service', service.name],
    ['project', service.project],
    ['network', service.network],
    ['addresses', addresses.join(', ') || undefined],
    ['former addresses', service.formerAddresses?.join(', ')],
    ['resolves to', owner && `${owner.sharedName ?? owner.name}, whatever its health`],
    ['ports', portsText(service.publishing)],
    ['affinity', options.affinity],
    ['prefer local', options.prefersLocal],
    ['check', options.check && formatServiceCheck(options.check)],
    ['reset on failure', options.resetsOnFailure],
    ['labels', labelsText(labels)],
    ['live', service.live],
    ['suspended', service.suspended],
    ['declared', declared && causeText(declared)],
    ['expires', expiresAt && `${time(expiresAt)}, unless it gets a backend`],
    ['revision', service.revision],
  ]);
  const rows = service.backends.map((backend) => ({
    backend: backend.sharedName ?? backend.name,
    host: backend.host,
    addresses: backend.addresses.join(', '),
    state: backend.state,
    reason: reasonText(backend),
  }));
  const backends = out.tableOf(rows, 'no backends');
  return [facts, backends, warningLines(service).join('\n')].filter(Boolean).join('\n\n');
}
