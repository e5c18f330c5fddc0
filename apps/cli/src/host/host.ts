// skein host …

import { versionOf } from '@skein/basics';
import type { HostHoldings, HostView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { colors, counted, fields, formatDuration, time } from '@skein/cli-output';
import { hostFaultText, managerAdvice, onlyText } from '@skein/problems';
import { labelChanges } from '../framework/command-options';
import { canAsk, demandConsent, type Session } from '../framework/session';
import { showWithProblems } from '../problem/shown-problems';
import { labelsText, lackTexts, warn } from '../output/texts';
import { egressLosses } from './egress-losses';

export async function list({ api, out }: Session) {
  const hosts = await api.list('/v1/hosts', 'hosts');
  const { unregistered = [] } = await api.get('/v1/hosts', { limit: 1 });
  // Only a cluster of `init` has a list of its managers.
  const { managers } = await api.get('/v1/managers').catch(() => ({ managers: [] }));
  const ids = managers.map(({ id }) => id);
  const more = {
    ...(ids.length > 0 && { managers: ids }),
    ...(unregistered.length > 0 && { unregistered }),
  };
  const row = (name: string, state: string, since: number, host?: HostView) => ({
    name,
    state,
    vtep: host?.vtep,
    ...(ids.length > 0 && { role: host && (ids.includes(host.id) ? 'manager' : 'worker') }),
    networks: host?.networks ?? 0,
    endpoints: host?.endpoints ?? 0,
    programmed: host?.programmed ?? 0,
    repairs: host?.repairs ?? 0,
    since: time(since),
    version: host && versionOf(host),
  });
  const rows = [
    ...hosts.map((host) => row(host.name, stateText(host), host.since, host)),
    ...unregistered.map(({ id, joinedAt }) => row(id, 'not registered', joinedAt)),
  ];
  out.showTable({ hosts, ...more }, rows, 'no hosts; a host registers when its agent starts');
}

export async function show(session: Session, host: string) {
  const found = await session.api.get('/v1/hosts/{host}', { host });
  const { faults = [], features } = found;
  const pathMtus = (found.pathMtus ?? []).map((path) => `${path.mtu} to ${path.host}`);
  await showWithProblems(session, found, { host: found.id }, () =>
    fields([
      ['name', found.name],
      ['id', found.id],
      ['state', `${stateText(found)} since ${time(found.since)}`],
      ['reason', found.reason],
      ['recent downs', flapText(found)],
      ['vtep', found.vtep],
      ['behind NAT at', found.publicAddress],
      ['gossip', found.gossip],
      ['udp blocked', blockedText(found.udpBlockedFrom)],
      ['underlay mtu', [found.underlayMtu, ...pathMtus].join(', ')],
      ['version', versionOf(found)],
      ['features', features?.length === 0 ? 'none' : features?.join(', ')],
      ...lackTexts(found).map((text): [string, string] => ['lacks', text]),
      ['own labels', labelsText(found.labels)],
      ['trusted labels', labelsText(found.trustedLabels)],
      ['peers report', opinionsText(found.opinions)],
      ['lease', leaseText(found.lease, found.epoch)],
      ['boot', `${found.bootId} (epoch ${found.epoch})`],
      ['networks', found.networks],
      ['endpoints', found.endpoints],
      ['programmed', found.programmed],
      ['repairs', found.repairs],
      ['dropped', droppedText(found.dropped)],
      ['revision', found.revision],
      ...faults.map((fault) => ['fault', colors.red(hostFaultText(fault))] as const),
    ]),
  );
}

export async function update(
  { api, out }: Session,
  host: string,
  flags: Parameters<typeof labelChanges>[0],
) {
  const trustedLabels = labelChanges(flags);
  if (Object.keys(trustedLabels).length === 0)
    throw new SkeinError('invalid_request', 'Nothing to change: use --label or --remove-label');
  const done = await api.patch('/v1/hosts/{host}', { trustedLabels }, { host });
  const text = `trusted labels of ${done.name}: ${labelsText(done.trustedLabels) ?? 'none'}`;
  out.show(done, () => text);
}

/** Undefined if no frames were dropped. */
export function droppedText(dropped: HostView['dropped']): string | undefined {
  const { spoofed = 0, strangers = 0 } = dropped ?? {};
  const texts = [
    spoofed > 0 && `${counted(spoofed, 'frame')} from its endpoints with a spoofed source address`,
    strangers > 0 && `${counted(strangers, 'frame')} from outside the network`,
  ];
  return texts.filter(Boolean).join(', ') || undefined;
}

/** Lists what will be removed with the host before it asks for confirmation. */
export async function remove(
  { api, out }: Session,
  host: string,
  options: { yes?: boolean; dryRun?: boolean },
) {
  const isAsked = options.yes !== true && canAsk();
  if (isAsked || options.yes === true || options.dryRun === true)
    for (const warning of await egressLosses(api, host)) warn(out, warning);
  if (options.dryRun === true) {
    const { preview } = await api.delete('/v1/hosts/{host}', { host, dryRun: true });
    return out.show(preview, () => holdingsText(out, preview, 'the host has no endpoints'));
  }
  if (isAsked) {
    const { preview } = await api.delete('/v1/hosts/{host}', { host, dryRun: true });
    stderr.line(holdingsText(out, preview, 'the host has no endpoints'));
    stderr.write(
      'Containers still running on it keep using these addresses: make sure that the host is off.\n',
    );
  }
  const question = `Remove host ${host} and all of its endpoints?`;
  if (!(await demandConsent(question, options.yes))) return;
  const gone = await api.delete('/v1/hosts/{host}', { host });
  out.show(gone, () => `host ${host} and ${counted(gone.releasedEndpoints, 'endpoint')} removed`);
  if (gone.devices) {
    const warning = `these devices entered through ${host}, and are removed too: ${gone.devices.join(', ')}. Add each again with \`skein device add\`, and give it the new file`;
    warn(out, warning);
  }
  if (gone.hasSecrets)
    warn(out, `${host} ${managerAdvice.removed}: skein cluster rotate-secrets --all`);
}

export async function readmit({ api, out }: Session, host: string) {
  const done = await api.post('/v1/hosts/{host}:readmit', {}, { host });
  out.show(done, () => `${host} may register again; its former endpoints stay removed`);
}

export async function relay({ api, out }: Session, host: string, { off }: { off?: boolean }) {
  const verb = off === true ? 'stop' : 'start';
  const done = await api.post(`/v1/hosts/{host}:${verb}-relay`, {}, { host });
  out.show(done, () =>
    off === true
      ? `${done.name} does not relay`
      : `${done.name} relays for hosts that do not reach each other; all of them must reach its tunnel ports at ${done.publicAddress ?? done.vtep}`,
  );
}

export function holdingsText(
  out: Session['out'],
  held: HostHoldings | undefined,
  nothing: string,
): string {
  const others = (held?.networks ?? []).flatMap(({ name, reason }) =>
    reason ? `${name} (${onlyText(reason)})` : [],
  );
  const also = others.length > 0 ? `\nIt is still a host of ${others.join(', ')}` : '';
  if (held === undefined || held.counts.endpoints === 0) return `${nothing}${also}`;
  const rows = held.endpoints.map((each) => [
    each.network,
    each.name,
    each.addresses.join(' '),
    each.names.join(' '),
  ]);
  const { networks, endpoints, addresses, names } = held.counts;
  const counts =
    `${counted(endpoints, 'endpoint')}, ${counted(addresses, 'address', 'addresses')} and ` +
    `${counted(names, 'name')} on ${counted(networks, 'network')}`;
  const more = endpoints - held.endpoints.length;
  const tail = more > 0 ? `\n… and ${counted(more, 'more endpoint')}` : '';
  const devices = held.devices
    ? `\nThese are devices that enter through it: ${held.devices.join(', ')}`
    : '';
  return `${out.table(['network', 'endpoint', 'addresses', 'names'], rows, nothing)}${tail}\n\n${counts}${devices}${also}`;
}

export async function networks({ api, out }: Session, host: string) {
  const found = await api.get('/v1/hosts/{host}/networks', { host });
  const rows = found.networks.map(({ name, id, vni, endpoints, reason }) => {
    return { name, id, vni, endpoints: reason ? `0 (${onlyText(reason)})` : endpoints };
  });
  out.show(found, () => [
    out.tableOf(rows, 'no endpoints on any network'),
    `\nprogrammed revision ${found.programmed} of ${found.revision}`,
  ]);
}

/** Returns undefined if UDP is not blocked, which omits the line. */
function blockedText(from: readonly string[] | undefined): string | undefined {
  if (from === undefined) return undefined;
  return colors.yellow(
    `from ${from.join(', ')}: only TCP works, so VXLAN (UDP) may be blocked too`,
  );
}

function stateText(host: HostView): string {
  const { state, isDraining, isTrafficDrained, isRelay, brokenPathsTo } = host;
  const drained = isTrafficDrained ? 'drained with traffic' : 'drained';
  const broken = brokenPathsTo && colors.red(`, ${counted(brokenPathsTo.length, 'broken path')}`);
  const text = state === 'up' ? colors.green(state) + (broken ?? '') : colors.red(state);
  return [text, ...(isDraining ? [drained] : []), ...(isRelay ? ['relay'] : [])].join(', ');
}

function opinionsText(opinions: HostView['opinions']): string | undefined {
  if (opinions === undefined) return undefined;
  const { alive, suspect, dead } = opinions;
  const doubts = [
    ...(suspect.length === 0 ? [] : [`suspect: ${suspect.join(', ')}`]),
    ...(dead.length === 0 ? [] : [`dead: ${dead.join(', ')}`]),
  ];
  const text = [`alive: ${alive}`, ...doubts].join('; ');
  return doubts.length === 0 ? text : colors.yellow(text);
}

/** `epoch` is the host's current one. A lease of an earlier boot has another. */
export function leaseText(lease: HostView['lease'], epoch: number): string | undefined {
  if (lease === undefined) return undefined;
  const { leftMs, lastsMs, fences } = lease;
  const full = formatDuration(lastsMs);
  const left =
    leftMs === 0
      ? `expired; the next heartbeat renews it for ${full}`
      : `expires in ${formatDuration(leftMs)}; each heartbeat renews it for ${full}`;
  const needed =
    fences.length === 0
      ? 'no network of the host requires it'
      : `required to send on ${fences.join(', ')}`;
  const earlier = lease.epoch === epoch ? '' : ` (granted to epoch ${lease.epoch})`;
  return `${left}; ${needed}${earlier}`;
}

function flapText({ flaps, heldBackMs }: HostView): string | undefined {
  if (flaps === undefined) return undefined;
  return heldBackMs === undefined
    ? String(flaps)
    : `${flaps}; flapping, stays down for ${formatDuration(heldBackMs)} more`;
}
