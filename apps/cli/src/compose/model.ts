// A project as `docker compose config` prints it, and the facts that a deploy reads from it. Pure.

import { composeLabelPrefix } from '@skein/share';
import * as z from 'zod';

const mountSchema = z.object({
  type: z.string(),
  source: z.string().optional(),
  read_only: z.boolean().default(false),
});
const referencesSchema = z.array(z.object({ source: z.string() })).default([]);
const dependencySchema = z.object({
  condition: z.string(),
  /** The dependent service starts again when this one is replaced. */
  restart: z.boolean().default(false),
});

const serviceSchema = z.object({
  image: z.string().optional(),
  build: z.looseObject({ context: z.string().default(''), secrets: referencesSchema }).optional(),
  pull_policy: z.string().optional(),
  labels: z.record(z.string(), z.string()).default({}),
  depends_on: z.record(z.string(), dependencySchema).default({}),
  networks: z.record(z.string(), z.unknown()).default({}),
  network_mode: z.string().optional(),
  ipc: z.string().optional(),
  pid: z.string().optional(),
  volumes_from: z.array(z.string()).default([]),
  volumes: z.array(mountSchema).default([]),
  secrets: referencesSchema,
  configs: referencesSchema,
  ports: z.array(z.unknown()).default([]),
  scale: z.int().optional(),
  deploy: z.object({ replicas: z.int().optional() }).nullish(),
});
export type Service = z.output<typeof serviceSchema> & { readonly name: string };

const resourcesSchema = z
  .record(
    z.string(),
    z.object({
      name: z.string().default(''),
      driver: z.string().optional(),
      driver_opts: z.unknown().optional(),
      external: z.unknown().optional(),
      file: z.string().optional(),
      content: z.string().optional(),
      /** The name of the variable that has the content. */
      environment: z.string().optional(),
    }),
  )
  .default({});

const modelSchema = z.object({
  name: z.string(),
  services: z.record(z.string(), serviceSchema).default({}),
  networks: resourcesSchema,
  volumes: resourcesSchema,
  secrets: resourcesSchema,
  configs: resourcesSchema,
});

export interface Model extends Omit<z.output<typeof modelSchema>, 'services'> {
  /** Each comes after those that it depends on. */
  readonly services: readonly Service[];
  /** The folder at which the paths of the project begin. Each host has its own in its place. */
  readonly root: string;
  /** All that Compose has printed. */
  readonly text: string;
}

export const projectLabel = `${composeLabelPrefix}project`;
export const isSkeinDriver = (driver = ''): boolean => /^skein(:|$)/.test(driver);

export function parseModel(text: string, root: string): Model {
  const model = modelSchema.parse(JSON.parse(text));
  const sorted = new Map<string, Service>();
  // Compose refuses a cycle.
  const add = (name: string): void => {
    const service = model.services[name];
    if (service === undefined || sorted.has(name)) return;
    Object.keys(service.depends_on).forEach(add);
    sorted.set(name, { ...service, name });
  };
  Object.keys(model.services).forEach(add);
  return { ...model, services: [...sorted.values()], root, text };
}

export const findService = (model: Model, name: string): Service | undefined =>
  model.services.find((service) => service.name === name);

export function withDependencies(model: Model, names: readonly string[]): Service[] {
  const wanted = new Set(names);
  for (const { name, depends_on } of model.services.toReversed())
    if (wanted.has(name)) for (const other of Object.keys(depends_on)) wanted.add(other);
  return model.services.filter(({ name }) => wanted.has(name));
}

export const imageOf = (model: Model, { image, name }: Service): string =>
  image ?? `${model.name}-${name}`;

/** Returns the service that builds this one's image, which may be another one. */
export function builderOf(model: Model, service: Service): Service | undefined {
  const image = imageOf(model, service);
  return [service, ...model.services].find((own) => own.build && imageOf(model, own) === image);
}

/** The number on each of its hosts. */
export const replicasOf = ({ scale, deploy }: Service): number => scale ?? deploy?.replicas ?? 1;

/** Whether another service waits until this one has ended. */
export function isJob(model: Model, { name }: Service): boolean {
  return model.services.some(
    ({ depends_on }) => depends_on[name]?.condition === 'service_completed_successfully',
  );
}

/** Returns the services whose namespaces or volumes it uses, so that it needs their host. */
export function ownersOf({ network_mode, ipc, pid, volumes_from }: Service): string[] {
  const ofNamespaces = [network_mode, ipc, pid].flatMap(
    (mode) => /^service:(.+)/.exec(mode ?? '')?.[1] ?? [],
  );
  const ofVolumes = volumes_from.filter((source) => !source.startsWith('container:'));
  return [...new Set([...ofNamespaces, ...ofVolumes.map((source) => source.split(':')[0]!)])];
}

/** Returns Docker's names of its named volumes. */
export function volumesOf(model: Model, { volumes }: Service): string[] {
  return volumes.flatMap(({ type, source = '' }) =>
    type === 'volume' ? (model.volumes[source]?.name ?? []) : [],
  );
}

export function secretFilesOf(model: Model, { secrets, build }: Service): string[] {
  const all = [...secrets, ...(build?.secrets ?? [])];
  return all.flatMap(({ source }) => model.secrets[source]?.file ?? []);
}

export function configFilesOf(model: Model, { configs }: Service): string[] {
  return configs.flatMap(({ source }) => model.configs[source]?.file ?? []);
}

export interface Bind {
  readonly source: string;
  readonly isWritable: boolean;
}

/** Returns the files and folders of the host that its containers see. */
export function bindsOf(model: Model, service: Service): Bind[] {
  const ofFiles = [
    ...secretFilesOf(model, { ...service, build: undefined }),
    ...configFilesOf(model, service),
  ];
  return [
    ...service.volumes.flatMap(({ type, source, read_only }) =>
      type === 'bind' && source ? { source, isWritable: !read_only } : [],
    ),
    ...ofFiles.map((source) => ({ source, isWritable: false })),
  ];
}

/** Whether the path is this folder, or lies in it. */
export const isWithin = (folder: string, path: string): boolean =>
  path === folder || path.startsWith(`${folder}/`);
