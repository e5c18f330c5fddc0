// Closes in a backup what has been closed in the cluster's networks since (P13): afterwards, only what both allow is allowed. Networks are
// compared by name, because Compose may have created one again with another id. Pure.

import {
  fromStoredNetwork,
  keys,
  storedNetwork,
  type NetworkRecord,
  type PolicyRecord,
  type PortsRecord,
} from '@skein/contracts';
import {
  hostsLabel,
  canonicalJson,
  egressRouteText,
  formatPort,
  portsOverlap,
  type HostOptions,
  type PolicyRule,
} from '@skein/share';
import {
  put,
  remove,
  valueAt,
  valuesBelow,
  type Correction,
  type Records,
} from './restore-records';

/** The options that open something, with their flags. */
const openingOptions = {
  outbound: 'outbound',
  hostAccess: 'host-access',
  allowsAddressLabels: 'allows-address-labels',
  spread: 'spread',
  discovery: 'discovery',
} as const;

/** The fields to change, and a text that describes their state in the backup. */
type Closing<Fields> = readonly [fields: Partial<Fields>, text: string];

export function keptNetworks(backup: Records, today: Records): Correction[] {
  const current = new Map(networksOf(today).map((each) => [each.name, each]));
  const ofNetworks = networksOf(backup).flatMap((before) => {
    const now = current.get(before.name);
    const ports = closedPorts(backup, today, before, now);
    if (now === undefined) return ports;
    return [...closedNetwork(before, now), ...closedRules(backup, today, before, now), ...ports];
  });
  return [...closedDefaults(backup, today), ...ofNetworks];
}

const networksOf = (records: Records): NetworkRecord[] =>
  valuesBelow(records, keys.networks).map(fromStoredNetwork);

function closedOptions(before: HostOptions, now: HostOptions): Closing<HostOptions>[] {
  const closings: Closing<HostOptions>[] = [];
  for (const [option, flag] of Object.entries(openingOptions)) {
    const name = option as keyof typeof openingOptions;
    if (before[name] && !now[name]) closings.push([{ [name]: undefined }, `with --${flag}`]);
  }
  if (now.policy === 'deny' && before.policy !== 'deny')
    closings.push([{ policy: 'deny' }, 'without the policy deny']);
  if (now.confined && !before.confined) closings.push([{ confined: true }, 'without --confined']);
  if (now.encrypted && !before.encrypted)
    closings.push([{ encrypted: true }, 'without encryption']);
  // Fewer variables could open a route, and more would show secrets. So the cluster's current list is kept.
  if (now.discovery && before.discovery && now.discoveryEnv !== before.discoveryEnv)
    closings.push([{ discoveryEnv: now.discoveryEnv }, 'with another --discovery-env']);
  return closings;
}

function closedDefaults(backup: Records, today: Records): Correction[] {
  const key = keys.networkDefaults;
  const [before = {}, now = {}] = [backup, today].map((each) => valueAt<HostOptions>(each, key));
  const closings = closedOptions(before, now);
  if (closings.length === 0) return [];
  const texts = closings.map(([, text]) => `new networks ${text}`);
  return [{ write: put(key, closed(before, closings)), texts }];
}

function closedNetwork(before: NetworkRecord, now: NetworkRecord): Correction[] {
  const closings: Closing<NetworkRecord>[] = closedOptions(before, now);
  if (now.internal && !before.internal) closings.push([{ internal: true }, 'without --internal']);
  if (before.attachable && !now.attachable)
    closings.push([{ attachable: false }, 'for container runtimes']);
  const [demanded = [], demands = []] = [before, now].map(({ labels }) =>
    labels[hostsLabel]?.split(','),
  );
  if (demands.some((part) => !demanded.includes(part))) {
    const both = [...new Set([...demanded, ...demands])].join();
    const labels = { ...before.labels, [hostsLabel]: both };
    closings.push([{ labels }, `for hosts without ${demands.join()}`]);
  }
  closings.push(...closedRoutes(before, now));
  if (closings.length === 0) return [];
  const { encryptionStage, encryptedSince, timesDecrypted } = now;
  const stage = now.encrypted ? { encryptionStage, encryptedSince, timesDecrypted } : {};
  const stored = storedNetwork({ ...closed(before, closings), ...stage });
  const write = put(keys.network(before.id), stored);
  return [{ write, texts: closings.map(([, text]) => `network ${before.name} ${text}`) }];
}

/**
 * A route through egress hosts closes each container's own host, and opens what those hosts reach.
 * So the network keeps today's routes. Of the backup's others, only a default route returns.
 */
function closedRoutes(before: NetworkRecord, now: NetworkRecord): Closing<NetworkRecord>[] {
  const former = before.egressRoutes ?? {};
  const returning = Object.entries(former).filter(([to]) => to.endsWith('/0') && now.outbound);
  const kept = { ...Object.fromEntries(returning), ...now.egressRoutes };
  const routes = Object.entries(before.routes ?? {}).filter(([prefix]) => !(prefix in kept));
  const fields: Partial<NetworkRecord> =
    Object.keys(kept).length === 0
      ? { egressRoutes: undefined }
      : {
          egressRoutes: kept,
          routes: routes.length === 0 ? undefined : Object.fromEntries(routes),
          outbound: true,
          confined: true,
        };
  return Object.keys({ ...former, ...kept })
    .filter((prefix) => canonicalJson(former[prefix]) !== canonicalJson(kept[prefix]))
    .map((prefix) => {
      const route = former[prefix];
      const text = route
        ? `with the route ${prefix} ${egressRouteText(route)}`
        : `without the egress hosts for ${prefix}`;
      return [fields, text];
    });
}

function closed<Fields extends object>(
  before: Fields,
  closings: readonly Closing<Fields>[],
): Fields {
  return closings.reduce((after, [fields]) => ({ ...after, ...fields }), before);
}

function closedRules(
  backup: Records,
  today: Records,
  before: NetworkRecord,
  now: NetworkRecord,
): Correction[] {
  if (now.policy !== 'deny') return [];
  const key = keys.policy(before.id);
  const stored = valueAt<PolicyRecord>(backup, key);
  const current = valueAt<PolicyRecord>(today, keys.policy(now.id));
  // The backup allows everything, so today's rules say what both allow.
  if (before.policy !== 'deny')
    return [{ write: current ? put(key, { ...current, networkId: before.id }) : remove(key) }];
  const allowed = new Set(current?.rules.map(effectOf));
  const gone = stored?.rules.filter((rule) => !allowed.has(effectOf(rule))) ?? [];
  if (stored === undefined || gone.length === 0) return [];
  const rules = stored.rules.filter((rule) => !gone.includes(rule));
  const texts = gone.map(({ name }) => `rule ${name} of network ${before.name}`);
  return [{ write: put(key, { ...stored, rules }), texts }];
}

const effectOf = ({ from, to, ports }: PolicyRule): string => canonicalJson({ from, to, ports });

/** A port that has been changed, for example limited to some hosts, is published as it is today. */
function closedPorts(
  backup: Records,
  today: Records,
  before: NetworkRecord,
  now: NetworkRecord | undefined,
): Correction[] {
  return valuesBelow<PortsRecord>(backup, keys.ports(before.id, '')).flatMap((record) => {
    const current = now && valueAt<PortsRecord>(today, keys.ports(now.id, record.name));
    const ports = (current?.ports ?? []).filter((port) =>
      record.ports.some((each) => portsOverlap(each, port)),
    );
    if (canonicalJson(ports) === canonicalJson(record.ports)) return [];
    const key = keys.ports(before.id, record.name);
    const texts = record.ports
      .filter((port) => !ports.some((each) => portsOverlap(each, port)))
      .map((port) => `port ${formatPort(port)} of service ${record.name} in ${before.name}`);
    return { write: ports.length === 0 ? remove(key) : put(key, { ...record, ports }), texts };
  });
}
