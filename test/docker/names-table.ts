// One table of cases for names. Each row changes containers of every runtime on h2, and says what names must then resolve to. All askers
// must get that answer, with glibc, musl and Go's resolver: a container of every runtime on h2, and one of Docker on h1 and h3.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { enginePaths, imageName, importImage } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import {
  buildLookups,
  libraries,
  lookupCommand,
  outside,
  useOutsideServer,
} from './lookup/lookup-programs';
import { forEach } from './runtime-steps';
import { openRuntimes, runtimeNames, type HostRuntimes, type RuntimeName } from './runtimes';
import { networkForServices, startSwarm } from './swarm-stack';

/** The addresses of each name. */
type Answers = Readonly<Record<string, readonly string[]>>;
type Asker = (...argv: readonly string[]) => Promise<string>;

const subnets = { front: '10.85.0.', rear: '10.85.1.' } as const;
/** Swarm replaces a task instead, and `ctr` has no such commands. */
const connecting = ['docker', 'podman', 'netavark'] as const;

let docker: DockerStack;
let runtimes: HostRuntimes;
let folder: string;
/** Has the same path in all containers. */
let programs: string;
/** A container on h1 with the alias `pool`. */
let www: string;
/** The address of an unhealthy container with the alias `pool`, once that has started. */
let sick: readonly string[] = [];

/** The containers that the rows change are called `app-RUNTIME`. */
async function change(
  some: readonly RuntimeName[],
  step: (runtime: HostRuntimes[RuntimeName], name: string) => Promise<unknown> | undefined,
): Promise<void> {
  expect(await forEach(some, (each) => step(runtimes[each], `app-${each}`)).start()).toEqual([]);
}

/** As the container itself shows them. */
async function addressesOf(runtime: RuntimeName, name: string, network: keyof typeof subnets) {
  const shown = await runtimes[runtime].exec(name, 'ip', '-4', 'addr');
  const own = (shown.match(/(?<=inet )[\d.]+/g) ?? []).filter((each) =>
    each.startsWith(subnets[network]),
  );
  expect(own).toHaveLength(1);
  return own;
}

/** `suffix`: of the names that are asked for. */
async function apps(some: readonly RuntimeName[], network: keyof typeof subnets, suffix = '') {
  const entries = some.map(
    async (each) =>
      [`app-${each}${suffix}`, await addressesOf(each, `app-${each}`, network)] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

const gone = (some: readonly RuntimeName[], suffix = ''): Answers =>
  Object.fromEntries(some.map((each) => [`app-${each}${suffix}`, []]));

async function allWithPool(): Promise<Answers> {
  const own = await apps(runtimeNames, 'front');
  return { ...own, pool: [www, ...Object.values(own).flat()] };
}

const startApps = (some: readonly RuntimeName[]): Promise<void> =>
  change(some, (runtime, name) => runtime.start({ name, network: 'front', alias: 'pool' }));

const table: readonly (readonly [title: string, step: () => Promise<Answers>])[] = [
  [
    'a container wins over the search domain of the host, and outside names resolve',
    async () => ({
      www: [www],
      'www.front': [www],
      'www.corp.test': [outside['www.corp.test']],
      'example.com': [outside['example.com']],
      nobody: [],
    }),
  ],
  [
    'start: each has its name, and a shared alias has the local and the remote containers',
    () => startApps(runtimeNames).then(allWithPool),
  ],
  [
    'a container that cannot serve is left out of a shared alias, and keeps its name',
    async () => {
      const check = ['--health-cmd', 'false', '--health-interval', '1h'];
      await docker.run('h2', 'sick', '--network', 'front', '--network-alias', 'pool', ...check);
      sick = [await docker.addressOf('h2', 'sick', 'front')];
      return { sick, ...(await allWithPool()) };
    },
  ],
  [
    'connect',
    async () => {
      await change(connecting, (runtime, name) => runtime.connect?.(name, 'rear'));
      return {
        ...(await apps(connecting, 'front', '.front')),
        ...(await apps(connecting, 'rear', '.rear')),
      };
    },
  ],
  [
    'disconnect from the first network',
    async () => {
      await change(connecting, (runtime, name) => runtime.disconnect?.(name, 'front'));
      return { ...gone(connecting, '.front'), ...(await apps(connecting, 'rear')) };
    },
  ],
  [
    'stop',
    async () => {
      await change(runtimeNames, (runtime, name) => runtime.stop?.(name) ?? runtime.remove(name));
      return { ...gone(runtimeNames), pool: [www] };
    },
  ],
  [
    'start again, under another name',
    async () => {
      const some = ['docker', 'podman'] as const;
      await change(some, async (runtime, name) => {
        await runtime.rename?.(name, `new-${name}`);
        await runtime.resume?.(`new-${name}`);
      });
      return {
        ...gone(some),
        'new-app-docker': await addressesOf('docker', 'new-app-docker', 'rear'),
        'new-app-podman': await addressesOf('podman', 'new-app-podman', 'rear'),
      };
    },
  ],
  [
    'rename while running',
    async () => {
      // The agent learns of Podman's renames from its API, which ends with the cluster.
      const { podmanSocket } = enginePaths(docker.stack.cluster.record.dataDir, 'h2');
      await runtimes.podmanClient.serveApi(podmanSocket);
      const some = ['docker', 'podman'] as const;
      await change(some, (runtime, name) => runtime.rename?.(`new-${name}`, `renamed-${name}`));
      return {
        'new-app-docker': [],
        'new-app-docker.rear': [],
        'new-app-podman': [],
        'renamed-app-docker': await addressesOf('docker', 'renamed-app-docker', 'rear'),
        'renamed-app-podman': await addressesOf('podman', 'renamed-app-podman', 'rear'),
      };
    },
  ],
  [
    'replacement by new containers with the same names',
    () => startApps(runtimeNames).then(allWithPool),
  ],
];

function askersOnH2(): Record<string, Asker> {
  return Object.fromEntries(
    runtimeNames.map((each): [string, Asker] => [
      each,
      (...argv) => runtimes[each].exec(`asker-${each}`, ...argv),
    ]),
  );
}

function allAskers(): Record<string, Asker> {
  const { h1, h3 } = docker.engines;
  return {
    ...askersOnH2(),
    h1: (...argv) => h1.run('exec', 'www', ...argv),
    h3: (...argv) => h3.run('exec', 'far', ...argv),
  };
}

/** One line for each answer that differs. `times`: how often each name is asked for. */
async function wrongAnswers(
  askers: Record<string, Asker>,
  answers: Answers,
  times = 1,
): Promise<string[]> {
  const names = Array.from({ length: times }, () => Object.keys(answers)).flat();
  const asked = libraries.flatMap((library) => names.map((name) => ({ library, name })));
  const found = Object.entries(askers).map(async ([asker, run]) => {
    const lines = (await run(...lookupCommand(programs, names))).split('\n');
    return asked.flatMap(({ library, name }, at) => {
      const given = (lines[at] ?? '').trim().split(' ').toSorted().join(' ');
      // The asker on h1 has the alias itself, so it also gets the peers that are not healthy.
      const peers = asker === 'h1' && name === 'pool' ? sick : [];
      const wanted = answers[name]?.concat(peers).toSorted().join(' ') || '-';
      return given === wanted ? [] : `${asker}, ${library}: ${name} is ${given}, not ${wanted}`;
    });
  });
  return [...new Set((await Promise.all(found)).flat())];
}

async function prepare(path: string): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), 'skein-names-'));
  programs = join(folder, 'lookup');
  [runtimes] = await Promise.all([
    openRuntimes(docker, 'h2', { folder, path, networks: ['front', 'rear', 'six'] }),
    buildLookups(programs),
    useOutsideServer(docker, folder),
    startSwarm(docker),
  ]);
  for (const root of [join(folder, 'h2/rootfs'), join(folder, 'h2/containerd/rootfs')]) {
    cpSync(programs, join(root, programs), { recursive: true });
  }
  await Promise.all([
    importImage(Object.values(docker.engines), path, programs),
    docker.network('six', '', { subnets: [{ cidr: '10.85.2.0/24' }, { cidr: 'fd00:85::/64' }] }),
    ...Object.entries(subnets).map(([name, start]) =>
      networkForServices(docker, name, `${start}0/24`),
    ),
  ]);
  // With a port, Podman's container is also on its bridge, and reaches the host's name server.
  const askers = forEach(runtimeNames, (each) =>
    runtimes[each].start({
      name: `asker-${each}`,
      network: 'front',
      secondNetwork: 'rear',
      ...(each === 'podman' ? { port: 8080 } : {}),
    }),
  );
  const [errors] = await Promise.all([
    askers.start(),
    ...(
      [
        ['h1', 'www', '--network-alias=pool'],
        ['h3', 'far'],
      ] as const
    ).map(async ([host, name, ...more]) => {
      await docker.run(host, name, '--network', 'front', ...more);
      await docker.engines[host].run('network', 'connect', 'rear', name);
    }),
  ]);
  expect(errors).toEqual([]);
  www = await docker.addressOf('h1', 'www', 'front');
}

/** Defines the tests. `stack` returns a started cluster. */
export function testNamesTable(stack: () => DockerStack, path: string): void {
  const wwwOnly = { 'www.front': [] as string[], 'example.com': [outside['example.com']] };

  beforeAll(async () => {
    docker = stack();
    await prepare(path);
    wwwOnly['www.front'] = [www];
  });

  afterAll(async () => {
    await docker?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it.each(table)('%s', async (_, step) => {
    const answers = await step();
    await eventually(async () => expect(await wrongAnswers(allAskers(), answers)).toEqual([]));
  });

  it('the first query of a Docker container gets all replicas', async () => {
    const { pool = [] } = await allWithPool();
    for (const library of libraries) {
      const run = ['run', '--rm', '--network', 'front', imageName, join(programs, library), 'pool'];
      expect((await docker.engines.h2.run(...run)).split(' ').toSorted()).toEqual(pool.toSorted());
    }
  });

  it('Podman with a bridge never takes the answer of the host’s name server, and keeps its search domain', async () => {
    const podman: Asker = (...argv) => runtimes.podman.exec('asker-podman', ...argv);
    const answers = { 'www.front': [www], www: [www], wiki: [outside['wiki.corp.test']] };
    expect(await wrongAnswers({ podman }, answers, 50)).toEqual([]);
  });

  it('Docker containers resolve their other networks, and work with the setting of earlier releases', async () => {
    const { h2 } = docker.engines;
    await h2.run('network', 'create', 'local');
    await Promise.all([
      docker.run('h2', 'neighbor', '--network', 'local'),
      docker.run('h2', 'configured', '--network', 'front', '--dns', '169.254.83.107'),
    ]);
    await h2.run('network', 'connect', 'local', 'configured');
    const configured: Asker = (...argv) => h2.run('exec', 'configured', ...argv);
    const neighbor = [await docker.addressOf('h2', 'neighbor', 'local')];
    expect(await wrongAnswers({ configured }, { ...wwwOnly, neighbor, nobody: [] })).toEqual([]);
  });

  it('a container that has left its first network resolves the names of the second', async () => {
    await change(connecting, (runtime, name) => runtime.connect?.(name, 'rear'));
    await change(connecting, (runtime, name) => runtime.disconnect?.(name, 'front'));
    const askers = connecting.map((each): [string, Asker] => [
      each,
      (...argv) => runtimes[each].exec(`app-${each}`, ...argv),
    ]);
    const answers = { far: [await docker.addressOf('h3', 'far', 'rear')], 'www.front': [] };
    await eventually(async () =>
      expect(await wrongAnswers(Object.fromEntries(askers), answers)).toEqual([]),
    );
  });

  it('a container has an IPv6 address in answers unless it disables IPv6', async () => {
    const withoutIpv6 = ['--sysctl', 'net.ipv6.conf.all.disable_ipv6=1'];
    await Promise.all([
      docker.run('h1', 'dual', '--network', 'six'),
      docker.run('h2', 'single', '--network', 'six', ...withoutIpv6),
      runtimes.podman.start({ name: 'dual-podman', network: 'six' }),
      runtimes.podman.start({ name: 'other', network: 'six' }),
    ]);
    const askers: Record<string, Asker> = {
      docker: (...argv) => docker.engines.h1.run('exec', 'dual', ...argv),
      podman: (...argv) => runtimes.podman.exec('other', ...argv),
    };
    const single = [await docker.addressOf('h2', 'single', 'six')];
    const { addresses = [] } =
      (await docker.endpoints('six')).find(({ name }) => name === 'dual-podman') ?? {};
    const both = addresses.map((text) => text.replace(/\/.*/, ''));
    expect(both).toHaveLength(2);
    await eventually(async () =>
      expect(await wrongAnswers(askers, { single, 'dual-podman': both })).toEqual([]),
    );
  });

  it('the last known names and outside names resolve while the agent is away, and while it starts', async () => {
    const { control } = docker.stack.cluster;
    const { h2 } = docker.engines;
    await control.call('stop', { process: 'agent-h2' });
    expect(await wrongAnswers(askersOnH2(), wwwOnly)).toEqual([]);
    let isBack = false;
    const back = control
      .call('start', { process: 'agent-h2' })
      .then(() => eventually(() => h2.run('run', '--rm', '--network', 'front', imageName, 'true')))
      .finally(() => (isBack = true));
    const wrong: string[] = [];
    while (!isBack) wrong.push(...(await wrongAnswers(askersOnH2(), wwwOnly, 20)));
    await back;
    expect(wrong).toEqual([]);
  });
}
