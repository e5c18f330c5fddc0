// Projects, hosts and containers for the tests of `skein compose`.

import type { Container } from '../src/compose/container';
import { parseModel, type Model } from '../src/compose/model';
import type { HostState } from '../src/compose/plan';

export const root = '/run/skein-compose/read.1/a/b/shop';

/** Takes the services as Compose prints them. They are on one Skein network by default. */
export function modelOf(services: Record<string, object>, more: object = {}): Model {
  const whole = Object.entries(services).map(([name, service]) => [
    name,
    { image: 'shop', networks: { default: null }, ...service },
  ]);
  const model = {
    name: 'shop',
    services: Object.fromEntries(whole),
    networks: { default: { name: 'shop_default', driver: 'skein' } },
    volumes: { data: { name: 'shop_data' } },
    ...more,
  };
  return parseModel(JSON.stringify(model), root);
}

export function containerOf(
  host: string,
  service: string,
  more: Partial<Container> = {},
): Container {
  const { number = 1 } = more;
  return {
    host,
    id: `${service}-${number}@${host}`,
    name: `shop-${service}-${number}`,
    service,
    number,
    isOneOff: false,
    state: 'running',
    exitCode: 0,
    startedAt: '2027-01-01T00:00:00Z',
    restarts: 0,
    health: undefined,
    lastCheckOutput: undefined,
    image: 'shop',
    imageId: 'image',
    settingsHash: 'new',
    workingDir: '/srv/skein/shop',
    composeFiles: [],
    volumes: [],
    networks: {},
    ...more,
  };
}

/** The file's settings have the hash `new` on each of them. */
export function hostsOf(
  ids: readonly string[],
  model: Model,
  containers: readonly Container[],
): HostState[] {
  return ids.map((id) => ({
    id,
    containers: containers.filter(({ host }) => host === id),
    networks: [],
    volumes: new Set(),
    notes: undefined,
    equalHashes: new Set(),
    folder: '/srv/skein/shop',
    owner: undefined,
    files: new Map(),
    sources: new Map(),
    images: new Map([['shop', 'image']]),
    settingsHashes: new Map(model.services.map(({ name }) => [name, 'new'])),
    hashesWithoutDependencies: new Map(),
    newImages: new Set(),
    outdated: new Set(),
  }));
}
