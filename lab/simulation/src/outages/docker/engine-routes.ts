// The part of the engine's API that the plugin uses. An inspection waits for the container's lock,
// and lists do not.

import type { EngineRequest, NetworkObject } from '@skein/runtimes';
import { labelsOf, type Container } from './container';
import type { Engine } from './engine';
import { EngineError } from './plugin-client';

/** Returns null if the object does not exist. */
export async function answer(engine: Engine, request: EngineRequest): Promise<unknown> {
  const [path = '', query] = request.path.split('?');
  const [, kind, id] = path.split('/');
  if (kind === 'info') return { ServerVersion: `${engine.options.version}.1.0` };
  if (kind === 'networks') return answerNetworks(engine, request, id);
  if (kind !== 'containers') return null;
  if (id === 'json')
    return list(engine, JSON.parse(new URLSearchParams(query).get('filters') ?? '{}'));
  const container = engine.containers.find((candidate) => candidate.id === id);
  if (container === undefined) return null;
  await (request.method === 'POST' ? engine.start(container) : engine.unlocked(container));
  if (request.method === 'POST' && container.error !== '') throw new EngineError(container.error);
  return container.id === id ? inspection(engine, container) : null;
}

async function answerNetworks(
  { networks, containers, isIdle }: Engine,
  { method, body }: EngineRequest,
  id: string | undefined,
): Promise<unknown> {
  if (id === undefined) return [...networks.objects.values()];
  if (id === 'create') return networks.create(body as NetworkObject);
  if (!networks.objects.has(id)) return null;
  const members = containers.filter(({ endpoint }) => endpoint?.objectId === id);
  if (method === 'DELETE') {
    if (members.length > 0 || !isIdle) throw new EngineError('the network has active endpoints');
    return networks.remove(id);
  }
  const entries = members.map(({ spec, endpoint }) => [
    endpoint?.id,
    { Name: spec.name, EndpointID: endpoint?.id },
  ]);
  return { Containers: Object.fromEntries(entries) };
}

function list(
  engine: Engine,
  filters: Partial<Record<'id' | 'status' | 'name' | 'label', string[]>>,
): object[] {
  return engine.containers
    .filter(({ id }) => filters.id?.includes(id) ?? true)
    .filter(({ listed }) => filters.status?.includes(listed.state) ?? true)
    .filter(({ spec }) => filters.name?.includes(`^/${spec.name}$`) ?? true)
    .filter((container) => filters.label?.every((key) => key in labelsOf(container)) ?? true)
    .reverse()
    .map((container) => ({
      Id: container.id,
      Names: [`/${container.spec.name}`],
      State: container.listed.state,
      Labels: labelsOf(container),
      NetworkSettings: settingsOf(engine, container),
    }));
}

function inspection(engine: Engine, container: Container): object {
  const { id, spec, listed, error, isHealthy, startedAtMs } = container;
  return {
    Id: id,
    Name: `/${spec.name}`,
    State: {
      Status: listed.state,
      Running: listed.state === 'running' || listed.state === 'restarting',
      Error: error,
      StartedAt: new Date(startedAtMs).toISOString(),
      Health: { Status: isHealthy ? 'healthy' : 'unhealthy' },
    },
    Config: { Image: spec.service, Labels: labelsOf(container), ExposedPorts: { '80/tcp': {} } },
    HostConfig: { RestartPolicy: { Name: spec.isJob ? 'no' : 'unless-stopped' } },
    NetworkSettings: settingsOf(engine, container),
  };
}

function settingsOf({ networks }: Engine, { spec, listed }: Container): object {
  const object = networks.objectOf(spec.networkId);
  const attachment = {
    NetworkID: listed.state === 'created' ? '' : object?.Id,
    EndpointID: listed.endpoint?.id,
    MacAddress: listed.endpoint?.mac,
    IPAMConfig: spec.address === undefined ? null : { IPv4Address: spec.address },
    Aliases: spec.aliases,
  };
  return {
    SandboxKey: listed.endpoint?.sandbox,
    Networks: { [object?.Name ?? '']: attachment },
    Ports: { '80/tcp': spec.hostPort === undefined ? null : [{ HostPort: `${spec.hostPort}` }] },
  };
}
