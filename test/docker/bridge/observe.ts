// What the containers of an application resolve, and what tools read from Docker. The texts contain no address, id or name of the project, so
// that two applications can be compared.

import type { DockerClient } from '@skein/docker-engines';
import { listenOnKafka, type Application } from './application';
import { askSourceEcho, installSourceEcho } from '../source-echo';

/** Answers by their questions. */
export type Observations = Readonly<Record<string, string>>;

interface Attachment {
  readonly IPAddress: string;
  readonly Gateway: string;
  readonly MacAddress: string;
  readonly Aliases: readonly string[] | null;
}

interface Inspection {
  readonly Id: string;
  readonly Name: string;
  readonly Config: { readonly Hostname: string; readonly ExposedPorts?: object };
  readonly NetworkSettings: {
    readonly Ports: Readonly<Record<string, readonly object[] | null>>;
    readonly Networks: Readonly<Record<string, Attachment>>;
  };
}

interface Container extends Inspection {
  readonly engine: DockerClient;
  /** Its name, with `app` for the project. */
  readonly role: string;
}

/** One on each host. The first two are backends of what they ask for. */
const askers = ['app-web-1', 'app-kafka-1', 'app-client-1'];
/** Asked besides those that Docker lists: former names, and one that never existed. */
const moreNames = ['sick', 'ward', 'app-sick-1', 'app-web-2', 'app-My_db.1', 'nobody'];
const namesInOtherNetwork = ['extra', 'web', 'app-web-2'];
/** Members of a cluster compare the address of such a name with that of its connections. */
const namesByRole: Readonly<Record<string, readonly string[]>> = {
  'app-kafka-1': ['kafka', 'ledger'],
  'app-Pay': ['pay_api', 'Pay.Internal'],
  'app-sick-1': ['sick'],
  'app-web-1': ['web'],
};
/** Misses one of three backends once in 5,000 times, and the comparison is then repeated. */
const connections = 24;
const hostPort = '8099';
/** This command must run in the host's network, on the host of `app-client-1`. */
export const hostServer = ['httpd', '-f', '-p', hostPort, '-h', '/etc'];

export async function observe(app: Application): Promise<Observations> {
  const containers = await containersOf(app);
  const asking = containers.filter(({ role }) => askers.includes(role));
  const sources = await sourcesOf(app, containers);
  const answers = await Promise.all(
    asking.map((asker) => resolveAll(app, asker, containers, sources)),
  );
  const engine = asking.find(({ role }) => role === 'app-web-1')?.engine;
  const listed = await engine?.run('network', 'inspect', '-f', '{{len .Containers}}', app.network);
  return Object.fromEntries([
    ...answers.flat(),
    ...containers.flatMap((container) => inspected(app, container)),
    [
      'running containers',
      containers
        .map(({ role }) => role)
        .sort()
        .join(' '),
    ],
    ['network inspect lists', Number(listed) === containers.length ? 'all' : 'some'],
    ["the host's server answers at the gateway", await askGateway(app, containers)],
    ['a network with only a driver keeps its id', (await app.hasCreatedId()) ? 'yes' : 'no'],
  ]);
}

async function askGateway(app: Application, containers: readonly Container[]): Promise<string> {
  const client = containers.find(({ role }) => role === 'app-client-1') as Container;
  const gateway = client.NetworkSettings.Networks[app.network]?.Gateway ?? '';
  const fetch = `timeout 5 wget -qO- "http://$each:${hostPort}/hostname"`;
  const [page] = await forEach(client, fetch, [gateway]);
  return page ? 'yes' : 'no';
}

/** Those that run. */
async function containersOf(app: Application): Promise<Container[]> {
  const ofEngines = app.engines.map(async (engine) => {
    const ids = await engine.run('ps', '-q', '--filter', `network=${app.network}`);
    const all = JSON.parse(await engine.run('inspect', ...ids.split('\n'))) as Inspection[];
    return all.map((each) => ({ ...each, engine, role: general(app, each.Name.slice(1)) }));
  });
  return (await Promise.all(ofEngines)).flat();
}

/** Returns by role the address from which `app-client-1` sees each container connect. */
async function sourcesOf(
  app: Application,
  containers: readonly Container[],
): Promise<Map<string, string>> {
  const server = containers.find(({ role }) => role === 'app-client-1') as Container;
  await server.engine.run('exec', server.Id, 'sh', '-c', installSourceEcho);
  const address = server.NetworkSettings.Networks[app.network]?.IPAddress ?? '';
  const sourceOf = async (client: Container): Promise<[string, string]> => {
    const [seen = ''] = await forEach(client, askSourceEcho('$each'), [address]);
    return [client.role, seen.trim()];
  };
  return new Map(
    await Promise.all(containers.filter(({ role }) => role in namesByRole).map(sourceOf)),
  );
}

async function resolveAll(
  app: Application,
  asker: Container,
  containers: readonly Container[],
  sources: ReadonlyMap<string, string>,
): Promise<[string, string][]> {
  const questions = questionsOf(app, containers);
  const found = await forEach(asker, 'nslookup -type=a "$each"', [...questions.values()]);
  const addresses = found.map((text): string[] => text.match(/(?<=^Address: )[\d.]+$/gm) ?? []);
  const holders = new Map(
    containers.flatMap(({ role, NetworkSettings: { Networks } }) =>
      Object.values(Networks).map(({ IPAddress }): [string, string[]] => [IPAddress, [role]]),
    ),
  );
  const virtual = [...new Set(addresses.flat())].filter((each) => !holders.has(each));
  const connect = `for n in $(seq ${connections}); do timeout 5 wget -qO- "http://$each/hostname" || echo; done`;
  for (const [at, text] of (await forEach(asker, connect, virtual)).entries()) {
    const roleOf = (hostname: string): string =>
      containers.find(({ Config }) => Config.Hostname === hostname)?.role ?? 'refused';
    holders.set(virtual[at] ?? '', text.split('\n').slice(0, connections).map(roleOf));
  }
  const own = containers.map(
    ({ NetworkSettings }) => NetworkSettings.Networks[app.network]?.IPAddress ?? '',
  );
  const pointers = await forEach(asker, 'nslookup "$each"', own);
  const keys = [...questions.keys()];
  const facts = [
    ...keys.map((key, at) => [
      key,
      listOf(addresses[at]?.flatMap((each) => holders.get(each) ?? [])),
    ]),
    ...containers.map(({ role }, at) => [
      `address of ${role}`,
      general(app, /name = (\S+)/.exec(pointers[at] ?? '')?.[1]?.toLowerCase() ?? 'nothing'),
    ]),
    ...[...sources].flatMap(([role, source]) =>
      (namesByRole[role] ?? []).map((name) => [
        `whether ${name} gives the address that ${role} connects from`,
        addresses[keys.indexOf(name)]?.includes(source) ? 'yes' : 'no',
      ]),
    ),
    ...(await useOwnService(asker)),
  ];
  return facts.map(([question, answer = '']) => [`${asker.role} asks ${question}`, answer]);
}

async function useOwnService(asker: Container): Promise<string[][]> {
  const tasks: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    'app-web-1': { 'to call its service': 'timeout 5 wget -qO- http://web/hostname' },
    // The server stays in the background, so each call takes another port.
    'app-kafka-1': { 'to listen on its service': listenOnKafka('$((1024 + $$))') },
  };
  const own = tasks[asker.role] ?? {};
  const results = await forEach(asker, 'eval "$each" >/dev/null && echo works', Object.values(own));
  return Object.keys(own).map((task, at) => [task, results[at]?.trim() ?? '']);
}

/** Each name in each form, by a text that is the same for both applications. */
function questionsOf(app: Application, containers: readonly Container[]): Map<string, string> {
  const names = new Map(moreNames.map((name) => [name, name.replace(/^app/, app.name)]));
  for (const { Id, Name, role, Config, NetworkSettings } of containers) {
    const id = Id.slice(0, 12);
    const aliases = NetworkSettings.Networks[app.network]?.Aliases ?? [];
    for (const name of [Name.slice(1), id, Config.Hostname, ...aliases]) {
      names.set(name === id ? `id of ${role}` : general(app, name), name);
    }
  }
  return new Map([
    ...[...names].flatMap(([key, name]): [string, string][] => [
      [key, name],
      [`${key} (in capitals)`, name.toUpperCase()],
      [`${key} (with a final dot)`, `${name}.`],
      [`${key} (with the network)`, `${name}.${app.network}`],
    ]),
    // Docker answers a link only in the letter case that it was given.
    ['broker', 'broker'],
    ['broker (with the network)', `broker.${app.network}`],
    ...namesInOtherNetwork.map((name): [string, string] => [
      `${name} (with the other network)`,
      `${name.replace(/^app/, app.name)}.${app.otherNetwork}`,
    ]),
  ]);
}

function inspected(
  app: Application,
  { Id, role, Config, NetworkSettings }: Container,
): [string, string][] {
  const ports = Object.entries(NetworkSettings.Ports).map(([port, to]) =>
    to ? `${port}(published)` : port,
  );
  const { IPAddress, Gateway, MacAddress, Aliases } = NetworkSettings.Networks[app.network] ?? {};
  const fields = {
    Ports: listOf(ports),
    ExposedPorts: listOf(Object.keys(Config.ExposedPorts ?? {})),
    Networks: listOf(Object.keys(NetworkSettings.Networks)),
    Aliases: listOf(
      Aliases?.map((alias) => (alias === Id.slice(0, 12) ? 'id' : general(app, alias))),
    ),
    IPAddress: IPAddress ? 'set' : 'empty',
    Gateway: Gateway ? 'set' : 'empty',
    MacAddress: MacAddress ? 'set' : 'empty',
  };
  return Object.entries(fields).map(([field, text]) => [`${field} of ${role}`, general(app, text)]);
}

/** Runs the command in the container once for each value, and returns the outputs. */
async function forEach(
  { engine, Id }: Container,
  command: string,
  values: readonly string[],
): Promise<string[]> {
  if (values.length === 0) return [];
  const script = `for each; do echo ---; ${command}; done 2>/dev/null; echo ---`;
  const text = await engine.run('exec', Id, 'sh', '-c', script, 'sh', ...values);
  return text.split(/^---\n?/m).slice(1, -1);
}

function general(app: Application, text: string): string {
  return text.replaceAll(app.name, 'app');
}

function listOf(texts: readonly string[] = []): string {
  return [...new Set(texts)].sort().join(' ') || 'nothing';
}
