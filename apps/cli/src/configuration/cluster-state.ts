// Reads what operators have set in a cluster. Rules, services and ports are read as the records of
// the store: only those tell an operator's settings from a label's, and four requests get them all.

import { fromStoredNetwork, keys, networkRecordSchema, policyRecordSchema } from '@skein/contracts';
import { portsRecordSchema, storedServiceSchema } from '@skein/contracts';
import type { HostView, KeyValue, NetworkRecord, NetworkView } from '@skein/contracts';
import type { SubnetRecord } from '@skein/contracts';
import type { GatewayClient } from '@skein/gateway-client';
import { append, dockerNetworkLabel, optionsOff, sharedOptionsOf } from '@skein/share';
import type { PolicyRule } from '@skein/share';
import { flagsOf } from '../service/service';
import { durationText, type Labels, type ServiceSettings } from './file-format';

export type Options = typeof optionsOff;

/** The parts of a network that can change. */
export interface NetworkContent {
  readonly options: Options & { readonly mtu: number | 'auto' };
  /** The options whose change waits for hosts. */
  readonly pending: readonly string[];
  readonly subnets: readonly Pick<SubnetRecord, 'cidr'>[];
  readonly labels: Labels;
  readonly routes: Labels;
  readonly rules: readonly PolicyRule[];
  /** The services that are declared, or for which an operator has published ports. */
  readonly services: ReadonlyMap<string, ServiceSettings>;
  /** The revision of each declared service. */
  readonly declarations: ReadonlyMap<string, number>;
}

export interface NetworkState extends NetworkContent {
  readonly record: NetworkRecord;
  readonly revision: number;
  readonly rulesRevision: number;
  /** Compose has created it, and no operator has changed it or added to it. */
  readonly isOnlyOfCompose: boolean;
  /** Stopped containers count too. */
  readonly hasContainers: boolean;
}

export interface ClusterState {
  defaults: { readonly options: Options; readonly revision: number };
  backupSchedule: { readonly every: string; readonly keep: number };
  readonly hosts: Map<string, { readonly labels: Labels; readonly revision: number }>;
  readonly networks: Map<string, NetworkState>;
}

/** A part of the configuration that is read and planned by itself. */
export interface Subject {
  readonly section: keyof ClusterState;
  /** Of the host or network. */
  readonly name: string;
}

export async function readCluster(api: GatewayClient): Promise<ClusterState> {
  const [defaults, backupSchedule, hosts, networks] = await Promise.all([
    readDefaults(api),
    readSchedule(api),
    api.list('/v1/hosts', 'hosts'),
    api.list('/v1/networks', 'networks').then((views) => readNetworks(api, views)),
  ]);
  const hostsByName = new Map(hosts.map((host) => [host.name, hostOf(host)]));
  return { defaults, backupSchedule, hosts: hostsByName, networks };
}

/** Reads one subject again, and replaces it in `cluster`. */
export async function refresh(api: GatewayClient, cluster: ClusterState, subject: Subject) {
  const { section, name } = subject;
  if (section === 'defaults') cluster.defaults = await readDefaults(api);
  else if (section === 'backupSchedule') cluster.backupSchedule = await readSchedule(api);
  else if (section === 'hosts')
    cluster.hosts.set(name, hostOf(await api.get('/v1/hosts/{host}', { host: name })));
  else {
    const view = await api.get('/v1/networks/{network}', { network: name });
    const network = (await readNetworks(api, [view], view.id)).get(name);
    if (network === undefined) cluster.networks.delete(name);
    else cluster.networks.set(name, network);
  }
}

async function readDefaults(api: GatewayClient): Promise<ClusterState['defaults']> {
  const { revision, ...options } = await api.get('/v1/cluster/defaults');
  return { options: { ...optionsOff, ...sharedOptionsOf(options) }, revision };
}

async function readSchedule(api: GatewayClient): Promise<ClusterState['backupSchedule']> {
  const { everyMs, keep } = await api.get('/v1/cluster/backup-schedule');
  return { every: durationText(everyMs), keep };
}

function hostOf({ trustedLabels: labels = {}, revision }: HostView) {
  return { labels, revision };
}

/** Returns the network with this id, or all, by name. */
async function readNetworks(api: GatewayClient, views: readonly NetworkView[], onlyId = '') {
  const read = async (prefix: string) => {
    const byId = new Map<string, KeyValue[]>();
    for (const kv of await api.list('/v1/kv', 'kvs', { prefix: prefix + onlyId })) {
      const [id = ''] = kv.key.slice(prefix.length).split('/');
      append(byId, id, kv);
    }
    return byId;
  };
  const [networks, policies, services, ports] = await Promise.all([
    read(keys.networks),
    read(keys.policies),
    read(keys.allServices),
    read(keys.allPorts),
  ]);
  const found = views.flatMap((view) =>
    (networks.get(view.id) ?? []).map((kv) => {
      const own = servicesOf(services.get(view.id), ports.get(view.id));
      return [view.name, networkOf(view, kv, policies.get(view.id)?.[0], own)] as const;
    }),
  );
  return new Map(found);
}

function networkOf(
  view: NetworkView,
  { value, modRevision: revision, version }: KeyValue,
  policy: KeyValue | undefined,
  { services, declarations }: Pick<NetworkContent, 'services' | 'declarations'>,
): NetworkState {
  const record = networkRecordSchema.parse(fromStoredNetwork(JSON.parse(value)));
  const { subnets, routes = {}, mtu = 'auto', isFencePending, encryptionStage } = record;
  const { [dockerNetworkLabel]: composeName, ...labels } = record.labels;
  const rules = policy ? policyRecordSchema.parse(JSON.parse(policy.value)).rules : [];
  const onHostLoss = isFencePending ? 'fence' : record.onHostLoss;
  const hasAdditions = version > 1 || rules.length > 0 || services.size > 0;
  const hasStopped = Object.values(view.hostsWithoutEndpoints ?? {}).includes('stopped');
  return {
    options: { ...optionsOff, ...sharedOptionsOf(record), onHostLoss, mtu },
    pending: [...(isFencePending ? ['onHostLoss'] : []), ...(encryptionStage ? ['encrypted'] : [])],
    subnets,
    labels,
    routes,
    rules,
    services,
    declarations,
    record,
    revision,
    rulesRevision: policy?.modRevision ?? 0,
    isOnlyOfCompose: composeName !== undefined && !hasAdditions,
    hasContainers: view.endpoints > 0 || hasStopped,
  };
}

function servicesOf(serviceKvs: readonly KeyValue[] = [], portKvs: readonly KeyValue[] = []) {
  const services = new Map<string, ServiceSettings>();
  const declarations = new Map<string, number>();
  for (const { value, modRevision } of serviceKvs) {
    const { name, options, labels, isImplied } = storedServiceSchema.parse(JSON.parse(value));
    if (isImplied) continue;
    services.set(name, { ...flagsOf(options), ...(Object.keys(labels).length > 0 && { labels }) });
    declarations.set(name, modRevision);
  }
  for (const { value } of portKvs) {
    const { name, ports } = portsRecordSchema.parse(JSON.parse(value));
    const publish = ports.filter(({ fromLabel }) => !fromLabel);
    if (publish.length > 0) services.set(name, { ...services.get(name), publish });
  }
  return { services, declarations };
}
