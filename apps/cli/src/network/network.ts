// skein network …

import type { NetworkInRuntimes, NetworkView } from '@skein/contracts';
import { fields, time } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { egressRouteText, heldText, type HostOptions } from '@skein/share';
import { downHostAdvice, hostsText } from '../output/network-hosts';
import { causeText, labelsText, programmedText, warn } from '../output/texts';
import { labelChanges } from '../framework/command-options';
import { invalidField } from '../framework/invalid-field';
import { optionLines } from './network-options';
import { demandConsent, type Session } from '../framework/session';
import { wayOutWarnings } from '../output/ways-out';
import { showWithProblems } from '../problem/shown-problems';

export interface CreateOptions extends HostOptions {
  readonly subnet?: string[];
  readonly range?: string;
  readonly gateway?: string;
  readonly reserve?: Record<string, string>;
  readonly ipv6?: boolean;
  readonly ipv4?: boolean;
  readonly allowOverlap?: boolean;
  readonly vni?: number;
  readonly mtu?: number;
  readonly internal?: boolean;
  readonly label?: Record<string, string>;
  readonly wait?: number;
}

/** The gateway's limit for `--wait`. It is checked here too, because the gateway gets the value only after the network is created. */
export const maxWaitMs = 30_000;

/** Otherwise Docker's own bridge would lead the containers outside. */
const confinedWithoutOutbound = ({ outbound }: HostOptions): HostOptions =>
  outbound === false ? { confined: true } : {};

export async function create(session: Session, name: string, options: CreateOptions) {
  const { api, out } = session;
  const { subnet, range, gateway, reserve, label, ipv4, ipv6, wait, ...rest } = options;
  if ((wait ?? 0) > maxWaitMs) throw invalidField('wait', `expected at most ${maxWaitMs}`);
  const subnets = subnet?.map((cidr, index) =>
    index === 0 ? { cidr, range, gateway, reserved: reserve } : { cidr },
  );
  const families = (['ipv4', 'ipv6'] as const).filter(
    (family) => ({ ipv4, ipv6 })[family] === true,
  );
  const body = {
    name,
    ...confinedWithoutOutbound(rest),
    ...rest,
    subnets,
    labels: label,
    families: families.length > 0 ? families : undefined,
  };
  const made = await out.progress(`creating ${name}`, api.post('/v1/networks', body));
  const unconfirmed = wait === 0 ? [] : await awaitRuntimes(session, made.id, wait);
  out.show(
    { ...made, ...(unconfirmed.length > 0 && { unconfirmed }) },
    () => `network ${made.name} created, with ${cidrs(made)}${made.encrypted ? ', encrypted' : ''}`,
  );
  for (const { host, reason } of unconfirmed) {
    warn(out, `${host} has not confirmed the network: ${reason}`);
  }
}

/** Never rejects, since the network exists. */
export async function awaitRuntimes(
  { api, out }: Session,
  network: string,
  wait?: number,
): Promise<NetworkInRuntimes['unconfirmed']> {
  try {
    const asked = api.get('/v1/networks/{network}/runtimes', { network, wait });
    return (await out.progress('waiting for the hosts', asked)).unconfirmed;
  } catch (thrown) {
    warn(out, `no host has confirmed the network: ${SkeinError.from(thrown).message}`);
    return [];
  }
}

interface UpdateOptions extends HostOptions {
  readonly mtu?: number | 'auto';
  readonly label?: Record<string, string>;
  readonly removeLabel?: string[];
  readonly wait?: number;
  readonly yes?: boolean;
}

/** How long to wait for all stages of turning encryption on or off. It is long enough for a second attempt of a handshake. */
export const stagesWaitMs = 10_000;

export async function update(session: Session, network: string, options: UpdateOptions) {
  const {
    wait = options.encrypted === undefined ? undefined : stagesWaitMs,
    yes,
    ...given
  } = options;
  if (Object.keys(given).length === 0) {
    const message = 'Nothing to change: see `skein network update --help` for the options';
    throw new SkeinError('invalid_request', message);
  }
  const { mtu, label, removeLabel, ...rest } = given;
  const labels = labelChanges({ label, removeLabel });
  const fixedMtu = mtu === 'auto' ? null : mtu;
  const body = { ...confinedWithoutOutbound(rest), ...rest, mtu: fixedMtu, labels };
  // That module loads schemas, which would slow down the other commands of this file.
  const { lostAddressWarnings } = await import('./lost-addresses');
  const lostAddresses = await lostAddressWarnings(session.api, network, options.services);
  const { confirmDeny } = await import('./protections');
  if (options.policy === 'deny' && !(await confirmDeny(session, network, yes))) return;
  const made = await change(session, network, body, wait);
  for (const warning of lostAddresses) warn(session.out, warning);
  if (options.encrypted !== undefined && wait !== 0) demandStagesPassed(made);
  session.out.show(made, () => describe(made, made.behind));
  if (made.behind.length > 0 && wait !== 0) session.out.note(downHostAdvice);
  if ((options.policy ?? options.confined) !== undefined) await warnOfPolicy(session, made);
}

export function demandStagesPassed(made: NetworkView & { readonly behind: string[] }): void {
  if (made.encryptionStage === undefined) return;
  const hosts = made.behind.length > 0 ? hostsText(made, made.behind) : 'its hosts';
  const message = `Network ${made.name} is not ${made.encrypted ? 'encrypted' : 'clear'} yet: the stage ${made.encryptionStage} waits for ${hosts}`;
  const hint = `The cluster keeps trying, and traffic goes on. Repeat the command to wait. ${downHostAdvice}`;
  throw new SkeinError('deadline_exceeded', message, { facts: { hint, hosts: made.behind } });
}

export async function warnOfPolicy({ api, out }: Session, network: NetworkView): Promise<void> {
  const { name, policy, confined, outbound, internal } = network;
  if (confined && !outbound && !internal) {
    const warning = `No container of ${name} reaches the outside, not even through Docker's bridge. To audit and allow outbound traffic, run \`skein network update ${name} --outbound\``;
    warn(out, warning);
  }
  for (const warning of policy === 'deny' ? await wayOutWarnings(api, name) : [])
    warn(out, warning);
}

export async function change({ api, out }: Session, network: string, body: object, wait?: number) {
  const changing = api.patch('/v1/networks/{network}', body, { network, wait });
  const made = await out.progress(`updating ${network}`, changing);
  for (const { host, message, code } of made.hostFaults ?? []) {
    warn(out, `${host} failed to program it: ${message} (${code})`);
  }
  return made;
}

export async function defaults({ api, out }: Session, options: HostOptions) {
  const place = '/v1/cluster/defaults';
  const found = await (Object.keys(options).length > 0
    ? api.patch(place, options)
    : api.get(place));
  out.show(found, () => fields(optionLines(found)));
  if (options.encrypted === false)
    warn(
      out,
      'Hosts with public addresses talk in clear from now on, except in encrypted networks',
    );
}

export async function list({ api, out }: Session) {
  const networks = await api.list('/v1/networks', 'networks');
  const rows = networks.map((network) => {
    const { name, id, vni, endpoints, hosts } = network;
    return { name, id, vni, subnets: cidrs(network), endpoints, hosts: hosts.length };
  });
  out.showTable({ networks }, rows, 'no networks; create one with `skein network create <name>`');
}

export async function show(session: Session, network: string) {
  const { api } = session;
  const found = await api.get('/v1/networks/{network}', { network });
  // This command must also work while ipam does not answer.
  const usage = api.get('/v1/networks/{network}/addresses', { network: found.id, limit: 1 });
  const { subnets } = await usage.catch(() => ({ subnets: [] }));
  const pools = subnets.flatMap(({ cidr, pool }) =>
    pool ? `${pool.available} of ${pool.size} left in ${cidr}: ${heldText(pool.held)}` : [],
  );
  await showWithProblems(session, found, { network: found.id }, () =>
    describe(found, undefined, pools),
  );
}

export async function remove(
  { api, out }: Session,
  network: string,
  options: { force?: boolean; yes?: boolean; end?: string[] },
) {
  const { demandEndsNamed } = await import('./protections');
  demandEndsNamed(await api.get('/v1/networks/{network}', { network }), options.end);
  if (!(await demandConsent(`Delete network ${network}?`, options.yes))) return;
  const gone = await api.delete('/v1/networks/{network}', { network, force: options.force });
  out.show(gone, () => `deleted ${network} at revision ${gone.revision}`);
}

export async function addSubnet(
  { api, out }: Session,
  network: string,
  cidr: string,
  options: { range?: string; gateway?: string; reserve?: Record<string, string> },
) {
  const { range, gateway, reserve: reserved } = options;
  const body = { cidr, range, gateway, reserved };
  out.show(await api.post('/v1/networks/{network}/subnets', body, { network }), describe);
}

export async function exclusions({ api, out }: Session) {
  const found = await api.list('/v1/exclusions', 'exclusions');
  const rows = found.map((exclusion) => ({
    prefix: exclusion.cidr,
    'excluded by': exclusion.host === undefined ? exclusion.excludedBy : `host ${exclusion.host}`,
    reason: exclusion.reason,
    since: time(exclusion.created?.at),
  }));
  out.showTable({ exclusions: found }, rows, 'no excluded prefixes');
}

export async function exclude({ api, out }: Session, cidr: string, options: { reason?: string }) {
  const made = await api.post('/v1/exclusions', { cidr, reason: options.reason });
  out.show(made, () => `${made.exclusion.cidr} excluded: new networks cannot use it`);
}

export async function include({ api, out }: Session, cidr: string) {
  const gone = await api.delete('/v1/exclusions', { cidr });
  out.show(gone, () => `exclusion of ${gone.exclusion.cidr} removed`);
}

export async function addresses({ api, out }: Session, network: string) {
  const place = '/v1/networks/{network}/addresses';
  let page = await api.get(place, { network, limit: 1_000 });
  const { cursor: _cursor, ...first } = page;
  const usage = { ...first, holders: [...first.holders] };
  while (page.cursor !== undefined) {
    page = await api.get(place, { network, limit: 1_000, cursor: page.cursor });
    usage.holders.push(...page.holders);
  }
  const subnets = usage.subnets.map(({ cidr: subnet, total, used, resting, reserved }) => {
    return { subnet, total, used, resting, reserved };
  });
  const holders = usage.holders.map(({ endpointId, service, reservedAs, ...each }) => ({
    address: each.address,
    state: each.state,
    holder: endpointId ?? (service && `service ${service}`) ?? reservedAs ?? each.kind,
    host: each.host,
    since: time(each.cause?.at),
    request: each.cause?.request,
  }));
  out.show(usage, () => [
    out.tableOf(subnets, 'no subnets'),
    `\n${out.tableOf(holders, 'no addresses in use')}`,
  ]);
}

const pendingFence = ({ name }: NetworkView): string =>
  `not all hosts have confirmed; repeat \`skein network update ${name} --on-host-loss fence\``;

function describe(
  network: NetworkView,
  behind?: readonly string[],
  pools: readonly string[] = [],
): string {
  return fields([
    ['name', network.name],
    ['id', network.id],
    ['vni', network.vni],
    ['subnets', cidrs(network)],
    ['gateways', network.subnets.map((subnet) => subnet.gateway).join(', ')],
    ['mtu', mtuText(network)],
    ['internal', network.internal],
    ...optionLines(network).filter(([name]) => name !== 'encrypted'),
    ['encrypted', encryptionText(network)],
    ['fence pending', network.isFencePending && pendingFence(network)],
    ...Object.entries(network.egressRoutes ?? {}).map(
      ([prefix, route]) => ['egress', `${prefix} ${egressRouteText(route)}`] as const,
    ),
    ['labels', labelsText(network.labels)],
    ['endpoints', network.endpoints],
    ...pools.map((text) => ['addresses', text] as const),
    ['hosts', hostsText(network, network.hosts)],
    ['created', causeText(network.created)],
    ['revision', network.revision],
    ['programmed', behind && programmedText(behind)],
  ]);
}

function encryptionText({ encrypted, encryptionStage, encryptedSince }: NetworkView) {
  if (encryptionStage !== undefined)
    return `being turned ${encrypted ? 'on' : 'off'}, in the stage ${encryptionStage}`;
  if (encryptedSince === undefined) return false;
  const { at, revision } = encryptedSince;
  return `yes, since ${revision === undefined ? 'its creation' : `${time(at)} (revision ${revision})`}`;
}

function mtuText({ mtu, effectiveMtu }: NetworkView): string | number {
  if (mtu !== undefined) return mtu;
  const origin = 'the largest that all its hosts support';
  return effectiveMtu === undefined ? origin : `${effectiveMtu}, ${origin}`;
}

function cidrs(network: NetworkView): string {
  return network.subnets.map((subnet) => subnet.cidr).join(', ');
}
