// skein endpoint …, skein attach, skein detach

import type { EndpointSpec, EndpointView } from '@skein/contracts';
import type { AttachedEndpoint } from '@skein/gateway-client';
import { colors, fields } from '@skein/cli-output';
import { allNamesOf, faultsOfLabels, ignoredOptionWarnings, shownNameOf } from '@skein/share';
import { SkeinError } from '@skein/errors';
import { causeText, programmedText, warn } from '../output/texts';
import { demandConsent, type Session } from '../framework/session';
import { showWithProblems } from '../problem/shown-problems';

export interface AttachOptions {
  readonly host: string;
  readonly name?: string;
  readonly alias?: string[];
  readonly service?: string;
  readonly address?: string[];
  readonly allowAddress?: string[];
  readonly mac?: string;
  readonly family?: EndpointSpec['families'];
  readonly netns?: string;
  readonly interface?: string;
  readonly label?: Record<string, string>;
  readonly wait?: number;
}

const route = '/v1/networks/{network}/endpoints/{endpoint}';

export async function attach({ api, out }: Session, network: string, options: AttachOptions) {
  const { host, name, netns, wait } = options;
  const body = {
    host,
    name,
    service: options.service,
    mac: options.mac,
    aliases: options.alias,
    addresses: options.address,
    allowedAddresses: options.allowAddress,
    families: options.family,
    labels: options.label,
    sandbox: netns === undefined ? undefined : { netns, interface: options.interface },
  };
  const created = api.post('/v1/networks/{network}/endpoints', body, { network, wait });
  const made = await out.progress(`attaching ${name ?? 'an endpoint'} to ${network}`, created);
  out.show(made, describe);
  for (const fault of made.faults ?? []) {
    warn(out, `${host} failed to create the interface: ${fault.message} (${fault.code})`);
  }
  for (const { host: other, message, code } of made.hostFaults ?? []) {
    if (other === made.host && made.faults !== undefined) continue;
    warn(out, `${other} failed to program network ${made.network}: ${message} (${code})`);
  }
}

export async function list(
  { api, out }: Session,
  network: string | undefined,
  { stopped }: { readonly stopped?: boolean } = {},
) {
  const networks =
    network === undefined
      ? (await api.list('/v1/networks', 'networks')).map((each) => each.name)
      : [network];
  const endpoints: EndpointView[] = [];
  for (const each of networks) {
    const place = '/v1/networks/{network}/endpoints';
    endpoints.push(...(await api.list(place, 'endpoints', { network: each, stopped })));
  }
  const rows = endpoints.map((endpoint) => ({
    name: endpoint.shared?.name ?? endpoint.name,
    network: endpoint.network,
    host: endpoint.host,
    container: containerText(endpoint, shortId),
    addresses: endpoint.addresses.join(', '),
    mac: endpoint.mac,
    state: stopped ? 'stopped' : stateText(endpoint.state),
    id: endpoint.id,
  }));
  const none = stopped
    ? 'no host keeps an endpoint for a stopped container'
    : 'no endpoints; create one with `skein attach <network> --host <host>`';
  out.showTable({ endpoints }, rows, none);
}

export async function show(session: Session, network: string, endpoint: string) {
  const found = await session.api.get(route, { network, endpoint });
  const subject = `${found.network}/${found.service ?? found.shared?.name ?? found.name}`;
  await showWithProblems(session, found, { subject }, () => describe(found));
}

export async function update(
  { api, out }: Session,
  network: string,
  endpoint: string,
  { allowAddress, wait }: { allowAddress?: string[] | false; wait?: number },
) {
  if (allowAddress === undefined) {
    throw new SkeinError('invalid_request', 'Give --allow-address or --no-allow-address');
  }
  const body = { allowedAddresses: allowAddress || [] };
  const changing = api.patch(route, body, { network, endpoint, wait });
  out.show(await out.progress(`updating ${endpoint}`, changing), describe);
}

export async function detach(
  { api, out }: Session,
  network: string,
  endpoint: string,
  options: { yes?: boolean; wait?: number },
) {
  if (!(await demandConsent(`Detach ${endpoint} from ${network}?`, options.yes))) return;
  const detached = api.delete(route, { network, endpoint, wait: options.wait });
  const gone = await out.progress(`detaching ${endpoint}`, detached);
  const { behind, revision } = gone;
  const late =
    behind.length === 0 ? '' : `, ${colors.yellow('not yet removed on')} ${behind.join(', ')}`;
  out.show(gone, () => `detached ${endpoint} at revision ${revision}${late}`);
}

function describe(endpoint: EndpointView & Partial<AttachedEndpoint>): string {
  const faults = [
    ...faultsOfLabels(endpoint.labels, allNamesOf(endpoint)),
    ...ignoredOptionWarnings('its container', endpoint.labels),
    ...(endpoint.faults ?? []).map(({ message, code }) => `${message} (${code})`),
  ];
  return fields([
    ['name', shownNameOf(endpoint)],
    ['id', endpoint.id],
    ['network', endpoint.network],
    ['host', endpoint.host],
    ['addresses', endpoint.addresses.join(', ')],
    ['IPv6', endpoint.isIpv6Disabled && 'disabled in its container'],
    ['allowed', endpoint.allowedAddresses?.join(', ')],
    ['address label', endpoint.addressLabelFault && `no effect: ${endpoint.addressLabelFault}`],
    ['mac', endpoint.mac],
    ['unique name', endpoint.shared?.name && endpoint.name],
    ['not ready', endpoint.unready],
    ['aliases', endpoint.aliases.length === 0 ? undefined : endpoint.aliases.join(', ')],
    ['service', endpoint.service],
    ['container', containerText(endpoint)],
    ['sandbox', endpoint.sandbox?.netns],
    ['state', stateText(endpoint.state)],
    ['created', causeText(endpoint.created)],
    ['revision', endpoint.revision],
    ['programmed', endpoint.behind && programmedText(endpoint.behind)],
    ...faults.map((fault) => ['fault', colors.red(fault)] as const),
  ]);
}

/** Container runtimes print this many characters of an id. */
const shortId = 12;

function containerText({ container }: EndpointView, length?: number): string | undefined {
  return container && `${container.runtime} ${container.id.slice(0, length)}`;
}

function stateText(state: string): string {
  return state === 'live' ? colors.green(state) : colors.yellow(state);
}
