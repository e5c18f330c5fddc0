// Runs probe-program.mjs in network namespaces of booted hosts, and collects what has failed.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { internetAddress, type HostId, type Hosts } from '@skein/application';
import { commandOf, type Runtime } from './runtimes';

/** A network namespace, with the name server that its programs use. */
export interface Place {
  readonly name: string;
  /** The path of the namespace, as the hosts' internet sees it. */
  readonly netns: string;
  readonly nameServer: string;
}

export const internet: Place = {
  name: 'outside',
  netns: '/proc/1/ns/net',
  nameServer: internetAddress,
};

export interface Client {
  readonly place: Place;
  /** As probe-program.mjs describes them. */
  readonly targets: readonly string[];
}

type Kind = 'request' | 'tcp' | 'udp' | 'forbidden';

export interface Failure {
  readonly client: string;
  readonly target: string;
  readonly kind: Kind;
  readonly reason: string;
  readonly atMs: number;
}

export interface Outcome {
  readonly sent: Readonly<Record<Kind, number>>;
  readonly failures: readonly Failure[];
}

const program = [process.execPath, join(import.meta.dirname, 'probe-program.mjs')];

/** Resolves when the program is ready. The function ends its input, and returns its next line. */
async function start(hosts: Hosts, place: Place, args: string[]): Promise<() => Promise<string>> {
  const child = hosts.startOutside(['nsenter', `--net=${place.netns}`, ...program, ...args]);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done === true) throw new Error(`the probe in ${place.name} has ended`);
    return value;
  };
  await nextLine();
  return () => {
    child.stdin.end();
    return nextLine();
  };
}

/** Returns the folder in /proc of the host's first process. */
export async function processOf(hosts: Hosts, host: HostId): Promise<string> {
  return `/proc/${await hosts.outside('cat "$world/$1/pid"', host)}`;
}

/** Starts a container that only holds its network namespace. */
export async function startPlace(
  hosts: Hosts,
  host: HostId,
  name: string,
  options: string,
  runtime: Runtime = 'docker',
): Promise<Place> {
  const start = `run -d --name ${name} --stop-signal KILL ${options.replace(/\s+/g, ' ')}`;
  const printed = await hosts.on(
    host,
    `${commandOf(runtime, `${start} busybox sleep infinity`)} >/dev/null
     ${commandOf(runtime, `inspect -f '{{.State.Pid}}' ${name}`)}
     ${commandOf(runtime, `exec ${name} awk '/^nameserver/ { print $2; exit }' /etc/resolv.conf`)}`,
  );
  const [pid = '', nameServer = ''] = printed.split('\n');
  return { name, netns: `${await processOf(hosts, host)}/root/proc/${pid}/ns/net`, nameServer };
}

/** The server ends with the hosts. */
export async function serveIn(
  hosts: Hosts,
  place: Place,
  addresses = ['0.0.0.0', '::'],
): Promise<void> {
  await start(hosts, place, ['serve', ...addresses]);
}

/** Begins the work when all targets answer. */
export async function probeDuring(
  hosts: Hosts,
  clients: readonly Client[],
  work: () => Promise<unknown>,
): Promise<Outcome> {
  const stops = await Promise.all(
    clients.map(async ({ place, targets }) => {
      const stop = await start(hosts, place, ['talk', place.nameServer, ...targets]);
      return async () => ({ client: place.name, ...(JSON.parse(await stop()) as Outcome) });
    }),
  );
  const stopAll = () => Promise.all(stops.map((stop) => stop()));
  await work().catch(async (thrown: unknown) => {
    await stopAll();
    throw thrown;
  });
  const reports = await stopAll();
  const total = (kind: Kind): number => reports.reduce((sum, { sent }) => sum + sent[kind], 0);
  return {
    sent: {
      request: total('request'),
      tcp: total('tcp'),
      udp: total('udp'),
      forbidden: total('forbidden'),
    },
    failures: reports.flatMap(({ client, failures }) =>
      failures.map((failure) => ({ ...failure, client })),
    ),
  };
}
