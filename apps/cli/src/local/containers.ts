// Test containers of the local cluster: empty network namespaces that can be attached, and in which programs can be run.

import { append } from '@skein/basics';
import type { EndpointView } from '@skein/contracts';
import { errorCodes, SkeinError } from '@skein/errors';
import {
  commandInWorld,
  currentRun,
  findProgram,
  LocalCluster,
  netnsOfContainer,
} from '@skein/local-cluster';
import { commandName, homeFolder, stdout } from '@skein/machine';
import { resolverOf } from '@skein/names';
import type { Output } from '@skein/cli-output';
import { Api } from '../client/api';
import { invalidOption } from '../framework/invalid-field';

/** Connects to the local cluster for as long as `use` runs. */
async function withCluster<T>(
  home: string,
  use: (cluster: LocalCluster) => Promise<T>,
): Promise<T> {
  const run = currentRun(home, process.env['SKEIN_URL']);
  const cluster = run === undefined ? null : await LocalCluster.find(home, run.name);
  if (cluster === null) {
    const message = `No local cluster is running; start one with ${commandName(home)} up`;
    throw new SkeinError('unavailable', message);
  }
  return use(cluster).finally(() => cluster.detach());
}

export async function addContainer(options: {
  home: string;
  name: string;
  host?: string;
  network?: string;
}): Promise<void> {
  if ((options.host === undefined) !== (options.network === undefined)) {
    throw invalidOption('host', '--host and --network must be given together');
  }
  await withCluster(options.home, async (cluster) => {
    const { name, host, network } = options;
    const { containers } = await cluster.control.call('status', {});
    const { netns } = await cluster.control.call('addContainer', { name });
    const created = `container ${name}: ${netns}`;
    if (host === undefined || network === undefined) return stdout.line(created);
    const attached = await attach(cluster, { name, netns, host, network }).catch(
      async (error: unknown) => {
        const isNew = !containers.includes(name);
        if (isNew && isRefusal(error)) await cluster.control.call('removeContainer', { name });
        throw error;
      },
    );
    const { addresses, resolver } = attached;
    await cluster.control.call('setNameserver', { container: name, address: resolver });
    stdout.line(created);
    stdout.line(`attached to ${network} on ${host}: ${addresses.join(', ')}`);
  });
}

async function attach(
  cluster: LocalCluster,
  options: { name: string; netns: string; host: string; network: string },
): Promise<{ addresses: readonly string[]; resolver: string }> {
  const { name, netns, host, network } = options;
  const api = apiOf(cluster);
  const { subnets } = await api.get('/v1/networks/{network}', { network });
  const endpoint = { host, name, sandbox: { netns } };
  const attached = api.post('/v1/networks/{network}/endpoints', endpoint, { network });
  const { addresses } = await attached;
  return { addresses, resolver: resolverOf(subnets) };
}

export interface ContainerView {
  readonly name: string;
  readonly netns: string;
  /** Endpoints in the container. Undefined if the gateway does not answer. */
  readonly endpoints?: readonly AttachedView[];
}

type AttachedView = Pick<EndpointView, 'network' | 'name' | 'host' | 'addresses'>;

export async function listContainers(home: string): Promise<ContainerView[]> {
  return withCluster(home, async (cluster) => {
    const { containers } = await cluster.control.call('status', {});
    const attached = await attachedBySandbox(cluster).catch(() => undefined);
    return [...containers].sort().map((name) => {
      const netns = `/run/netns/${netnsOfContainer(name)}`;
      return attached === undefined
        ? { name, netns }
        : { name, netns, endpoints: attached.get(netns) ?? [] };
    });
  });
}

async function attachedBySandbox(cluster: LocalCluster): Promise<Map<string, AttachedView[]>> {
  const api = apiOf(cluster, 1);
  const bySandbox = new Map<string, AttachedView[]>();
  for (const network of await api.list('/v1/networks', 'networks')) {
    const endpoints = await api.list('/v1/networks/{network}/endpoints', 'endpoints', {
      network: network.name,
    });
    for (const { name, host, addresses, sandbox } of endpoints) {
      if (sandbox?.netns === undefined) continue;
      append(bySandbox, sandbox.netns, { network: network.name, name, host, addresses });
    }
  }
  return bySandbox;
}

export async function printContainers(out: Output): Promise<void> {
  const containers = await listContainers(homeFolder());
  const rows = containers.flatMap(({ name, netns, endpoints }) =>
    (endpoints?.length ? endpoints : [undefined]).map((endpoint) => {
      const addresses = endpoint?.addresses.join(', ');
      return { name, network: endpoint?.network, host: endpoint?.host, addresses, netns };
    }),
  );
  const none = `no containers; create one with \`${commandName()} container add <name>\``;
  out.showTable({ containers }, rows, none);
  if (containers.some(({ endpoints }) => endpoints === undefined))
    out.note('endpoints are not shown: the gateway did not answer');
}

function apiOf({ url, token }: LocalCluster, attempts?: number): Api {
  return new Api({ url, token, source: 'the local cluster' }, attempts);
}

/** True if certainly nothing was attached. False if the answer was lost. */
function isRefusal(error: unknown): boolean {
  return error instanceof SkeinError && errorCodes[error.code].status < 500;
}

export async function removeContainer(options: { home: string; name: string }): Promise<void> {
  const { home, name } = options;
  await withCluster(home, async (cluster) => {
    const { containers } = await cluster.control.call('status', {});
    if (!containers.includes(name)) {
      const there =
        containers.length === 0
          ? 'there are no containers'
          : `known containers: ${containers.join(', ')}`;
      throw invalidOption('name', `Container '${name}' not found; ${there}`);
    }
    await cluster.control.call('removeContainer', { name });
  });
}

export async function commandLine(options: {
  home: string;
  path: string;
  place: string;
  argv: string[];
}): Promise<string[]> {
  return withCluster(options.home, async (cluster) => {
    const place = await findPlace(cluster, options.place);
    const find = (program: 'nsenter' | 'unshare' | 'mount') =>
      findProgram(program, options.home, options.path);
    const programs = { nsenter: find('nsenter'), unshare: find('unshare'), mount: find('mount') };
    const [program = 'sh', ...args] = options.argv;
    const resolved = program === 'ping' ? findProgram('ping', options.home, options.path) : program;
    return commandInWorld(cluster.record, programs, place, [resolved, ...args]);
  });
}

/** A host needs its prefix only if a container has the same name. */
async function findPlace(
  cluster: LocalCluster,
  place: string,
): Promise<{ container: string } | { host: string }> {
  const { containers } = await cluster.control.call('status', {});
  if (containers.includes(place)) return { container: place };
  const host = place.replace(/^host:/, '');
  if (cluster.hosts.includes(host)) return { host };
  const places = [...containers, ...cluster.hosts.map((id) => `host:${id}`)];
  throw invalidOption('place', `'${place}' not found; expected one of: ${places.join(', ')}`);
}
