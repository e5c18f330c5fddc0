// Two Compose projects as their owners have written them at one moment. Each has the networks `default` and `private`, and both may use
// the external network `wide`. Pure.

export type Runtime = 'docker' | 'podman';
export const networkKeys = ['default', 'private', 'wide'] as const;
export type NetworkKey = (typeof networkKeys)[number];
/** The hosts of Skein. */
export const places = ['h1', 'h2'] as const;
export type Place = (typeof places)[number];

export interface Service {
  name: string;
  place: Place;
  replicas: number;
  /** With the service's aliases in each. */
  networks: Partial<Record<NetworkKey, string[]>>;
  /** The value of a label, which also tells the service's present containers from earlier ones. */
  version: number;
  /** The host's port for port 80. */
  port?: number | undefined;
  /** The service `NAME-guest` runs in its network namespace, and listens on port 81. */
  hasGuest: boolean;
  /** Both hosts deploy a move at the same time, so the service's label must admit both. */
  hasMoved?: true;
}

export interface Project {
  readonly name: string;
  services: Service[];
  /** Of the network `private`. */
  isInternal: boolean;
}

export interface World {
  readonly runtime: Runtime;
  readonly projects: readonly [Project, Project];
  /** Where Podman runs the pod `pod` in `wide`, and its alias. */
  pod?: { readonly place: Place; readonly alias: string } | undefined;
  /** The networks that an operator has changed, which `down` therefore does not delete. */
  readonly updated: Set<string>;
  lastVersion: number;
}

/** Few, so that services and aliases of both projects often have the same name. */
export const serviceNames = ['app', 'db', 'cache', 'api'] as const;
export const aliasNames = ['api', 'store'] as const;
/** It denies all names, and answers at once. */
export const nameServer = '192.0.2.254';

export const nameInSkein = ({ name }: Project, key: NetworkKey): string =>
  key === 'wide' ? key : `${name}-${key}`;

/** The bridge's host may be in the cluster, and then has Skein's network too. */
export const externalName = (isSkein: boolean): string => (isSkein ? 'wide' : 'wide-bridge');

export const networksOf = (service: Service): NetworkKey[] =>
  networkKeys.filter((key) => service.networks[key] !== undefined);

/** What the containers of a service answer with, before their host names. */
export const identityOf = (project: Project, { name, version }: Service): string =>
  `${project.name}/${name}/${version}`;

export function containerOf(runtime: Runtime, project: Project, service: string): string {
  return [project.name, service, 1].join(runtime === 'docker' ? '-' : '_');
}

export const serve = (identity: string, port = 80): string =>
  `(echo -n ${identity}:; hostname) >/id; exec httpd -f -p ${port} -h /`;

export interface FileOptions {
  readonly runtime: Runtime;
  readonly image: string;
  /** Absent: the file is for one host with the runtime's own bridge. */
  readonly place: Place | undefined;
}

/** Empty if the host runs nothing of the project. */
export function composeFileOf(project: Project, { runtime, image, place }: FileOptions): string {
  const own = project.services.filter((each) => place === undefined || each.place === place);
  if (own.length === 0) return '';
  const common = { image, stop_signal: 'SIGKILL', restart: 'always' };
  const services = own.flatMap((service) => {
    const { name, replicas, version, port, hasGuest, hasMoved } = service;
    const identity = identityOf(project, service);
    const main = {
      ...common,
      command: ['sh', '-c', serve(identity)],
      labels: { version: String(version), ...(hasMoved && { 'skein.hosts': places.join() }) },
      networks: Object.fromEntries(
        Object.entries(service.networks).map(([key, aliases]) => [key, { aliases }]),
      ),
      deploy: { replicas },
      ...(port !== undefined && { ports: [`${port}:80`] }),
      ...(runtime === 'docker' && { dns: nameServer, dns_search: '.' }),
    };
    const guest = {
      ...common,
      command: ['sh', '-c', serve(`${identity}/guest`, 81)],
      network_mode: `service:${name}`,
      depends_on: [name],
    };
    return [[name, main], ...(hasGuest ? [[`${name}-guest`, guest]] : [])];
  });
  const ipam = runtime === 'docker' && { ipam: { driver: 'skein' } };
  const driver = place === undefined ? {} : { driver: 'skein', ...ipam };
  const defined = {
    default: driver,
    private: { ...driver, internal: project.isInternal },
    wide: { external: true, name: externalName(place !== undefined) },
  };
  const networks = own.flatMap(networksOf).map((key) => [key, defined[key]]);
  return JSON.stringify({
    services: Object.fromEntries(services),
    networks: Object.fromEntries(networks),
  });
}
