// Reads what operators have set in a cluster.

import { durationText } from '@skein/cli-output';
import type {
  AlertView,
  DeviceView,
  HostView,
  Mute,
  NetworkRecord,
  NetworkSettingsView,
  SubnetRecord,
} from '@skein/contracts';
import type { GatewayClient } from '@skein/gateway-client';
import { dockerNetworkLabel, optionsOff, sharedOptionsOf, type PolicyRule } from '@skein/share';
import { flagsOf } from '../service/service';
import { type DeviceSettings, type Labels, type Routes, type ServiceSettings } from './file-format';

export type Options = typeof optionsOff;

/** The parts of a network that can change. */
export interface NetworkContent {
  readonly options: Options & { readonly mtu: number | 'auto' };
  /** The options whose change waits for hosts. */
  readonly pending: readonly string[];
  readonly subnets: readonly Pick<SubnetRecord, 'cidr'>[];
  readonly labels: Labels;
  readonly routes: Routes;
  readonly rules: readonly PolicyRule[];
  /** The services that are declared, or for which an operator has published ports. */
  readonly services: ReadonlyMap<string, ServiceSettings>;
  /** The revision of each declared service. */
  readonly declarations: ReadonlyMap<string, number>;
  readonly devices: ReadonlyMap<string, DeviceSettings>;
  readonly records: ReadonlyMap<string, string[]>;
}

export interface NetworkState
  extends NetworkContent, Omit<NetworkSettingsView, 'network' | 'rules' | 'services'> {
  readonly record: NetworkRecord;
}

export interface ClusterState {
  defaults: { readonly options: Options; readonly revision: number };
  backupSchedule: { readonly every: string; readonly keep: number };
  mutedProblems: readonly Mute[];
  /** Read only for a file that has alerts. */
  alerts?: readonly AlertView[];
  readonly hosts: Map<
    string,
    { readonly labels: Labels; readonly revision: number; readonly isUp: boolean }
  >;
  readonly networks: Map<string, NetworkState>;
}

/** A part of the configuration that is read and planned by itself. */
export interface Subject {
  readonly section: keyof ClusterState;
  /** Of the host or network. */
  readonly name: string;
}

export async function readCluster(api: GatewayClient, withAlerts = false): Promise<ClusterState> {
  const [defaults, backupSchedule, { mutes }, hosts, networks] = await Promise.all([
    readDefaults(api),
    readSchedule(api),
    api.get('/v1/mutes'),
    api.list('/v1/hosts', 'hosts'),
    readNetworks(api),
  ]);
  const hostsByName = new Map(hosts.map((host) => [host.name, hostOf(host)]));
  const { alerts } = withAlerts ? await api.get('/v1/alerts') : { alerts: [] };
  return { defaults, backupSchedule, mutedProblems: mutes, alerts, hosts: hostsByName, networks };
}

/** Reads one subject again, and replaces it in `cluster`. */
export async function refresh(api: GatewayClient, cluster: ClusterState, subject: Subject) {
  const { section, name } = subject;
  if (section === 'defaults') cluster.defaults = await readDefaults(api);
  else if (section === 'backupSchedule') cluster.backupSchedule = await readSchedule(api);
  else if (section === 'mutedProblems') cluster.mutedProblems = (await api.get('/v1/mutes')).mutes;
  else if (section === 'alerts') cluster.alerts = (await api.get('/v1/alerts')).alerts;
  else if (section === 'hosts')
    cluster.hosts.set(name, hostOf(await api.get('/v1/hosts/{host}', { host: name })));
  else {
    const network = (await readNetworks(api, name)).get(name);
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

function hostOf({ trustedLabels: labels = {}, revision, state }: HostView) {
  return { labels, revision, isUp: state === 'up' };
}

/** Returns one network or all, by name. */
async function readNetworks(api: GatewayClient, network?: string) {
  const all = await api.list('/v1/configuration/networks', 'networks', { network });
  const networks = await Promise.all(all.map((settings) => withLists(api, settings)));
  return new Map(networks.map((state) => [state.record.name, state]));
}

/** The lists are read only for the few networks that have any. */
async function withLists(api: GatewayClient, settings: NetworkSettingsView): Promise<NetworkState> {
  const { id: network } = settings.network;
  const [devices, records] = await Promise.all([
    settings.deviceCount ? api.list('/v1/devices', 'devices', { network }) : [],
    settings.recordCount ? api.list('/v1/networks/{network}/records', 'records', { network }) : [],
  ]);
  return {
    ...networkOf(settings),
    devices: new Map(devices.map((device) => [device.name, deviceOf(device)])),
    records: new Map(records.map(({ name, targets }) => [name, targets])),
  };
}

function deviceOf({ publicKey, host, port, labels, expiresAt }: DeviceView): DeviceSettings {
  const hasLabels = Object.keys(labels).length > 0;
  return { publicKey, host, port, ...(hasLabels && { labels }), expires: expiresAt };
}

function networkOf({
  network: record,
  services,
  ...rest
}: NetworkSettingsView): Omit<NetworkState, 'devices' | 'records'> {
  const { subnets, routes, egressRoutes, mtu = 'auto', isFencePending, encryptionStage } = record;
  const { [dockerNetworkLabel]: _, ...labels } = record.labels;
  const onHostLoss = isFencePending ? 'fence' : record.onHostLoss;
  const declarations = services.flatMap(({ name, declaration }) =>
    declaration ? [[name, declaration.revision] as const] : [],
  );
  return {
    ...rest,
    options: { ...optionsOff, ...sharedOptionsOf(record), onHostLoss, mtu },
    pending: [...(isFencePending ? ['onHostLoss'] : []), ...(encryptionStage ? ['encrypted'] : [])],
    subnets,
    labels,
    routes: { ...routes, ...egressRoutes },
    services: new Map(services.map((service) => [service.name, serviceOf(service)])),
    declarations: new Map(declarations),
    record,
  };
}

function serviceOf({
  declaration,
  ports,
}: NetworkSettingsView['services'][number]): ServiceSettings {
  const { options, labels = {} } = declaration ?? {};
  return {
    ...flagsOf(options),
    ...(Object.keys(labels).length > 0 && { labels }),
    ...(ports.length > 0 && { publish: ports }),
  };
}
