// Finds the programs of local clusters, tests and benchmarks on PATH, or unpacks them into .skein/tools, where libs/local-cluster looks
// too. Nothing is installed on the machine, and root is not needed.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { dependenciesOf, unpackDebianPackages, withMissingLibraries } from './debian.mjs';
import { natsPins, unpackNatsRelease, unpackPortableNats } from './nats.mjs';
import { createCondaFolder, nodePins, unpackNode } from './node.mjs';
import { nodeReleasePin, nodeReleaseRemedy, unpackNodeRelease } from './node-release.mjs';
import { demandChecksum, isFile, onPath, root, run, SetupError } from './process.mjs';
import { unpackWorkerSystem, workerSystemPin } from './worker-system.mjs';

const tools = join(root, '.skein', 'tools');

const etcdLoadSource = join(root, 'lab', 'bench', 'etcd-load.go');

const natsSource = (name, arch = process.arch) => [
  `release ${natsPins.version}`,
  async (temporary) => install(await unpackNatsRelease(arch, temporary), name),
];

/** A package of the machine's own release as a source. Each command gets a wrapper script. */
const debian = (name, ...commands) => [
  "Debian's package",
  async (temporary) => {
    const folder = await unpackDebianPackages(
      await withMissingLibraries(name, temporary),
      temporary,
    );
    writeWrappers(folder, commands);
    install(folder, name);
  },
];

const iprouteCommands = ['ip', 'bridge', 'ss', 'tc'];

const utilLinux = {
  paths: [],
  versionFlag: '--version',
  sources: [],
  remedy: "Install your distribution's util-linux and run this again.",
};

/**
 * The programs that set-up provides. Each has its possible paths in .skein/tools, its sources, and
 * a hint for the user if all sources fail. Set-up runs it with `versionFlag` to see that it works.
 * An unpacked copy is replaced when `version` changes.
 */
export const programs = {
  'nats-server': {
    paths: ['nats-server/nats-server'],
    version: natsPins.version,
    versionFlag: '--version',
    sources: [natsSource('nats-server'), debian('nats-server', 'nats-server')],
    remedy: 'Install nats-server 2.9 or newer and run this again: https://nats.io/download',
  },
  ping: {
    paths: ['iputils-ping/ping'],
    versionFlag: '-V',
    sources: [debian('iputils-ping', 'ping')],
    remedy: "Install your distribution's ping (iputils) and run this again.",
  },
  ip: {
    paths: ['iproute2/ip'],
    versionFlag: '-V',
    sources: [debian('iproute2', ...iprouteCommands)],
    remedy: "Install your distribution's iproute2 and run this again.",
  },
  nft: {
    paths: ['nftables/nft'],
    versionFlag: '--version',
    sources: [debian('nftables', 'nft')],
    remedy: "Install your distribution's nftables and run this again.",
  },
  unshare: utilLinux,
  nsenter: utilLinux,
};

export const providedCommands = [...Object.keys(programs), ...iprouteCommands];

/** Programs that benchmarks compare with. Like all below, they are fetched on demand. */
const peerPrograms = {
  etcd: {
    paths: ['etcd-server/usr/bin/etcd'],
    sources: [debian('etcd-server')],
    remedy: 'Install etcd 3.4 or newer and run this again: https://etcd.io/docs/latest/install/',
  },
  'etcd-load': {
    paths: ['etcd-load/etcd-load'],
    get version() {
      return createHash('sha256').update(readFileSync(etcdLoadSource)).digest('hex');
    },
    sources: [["Debian's Go and etcd client of forky", buildEtcdLoad]],
    remedy: 'Build lab/bench/etcd-load.go with Go, and put it on PATH as etcd-load.',
  },
  serf: {
    paths: ['serf/usr/bin/serf'],
    sources: [["Debian's package of forky", unpackNewerSerf], debian('serf')],
    remedy: 'Install serf 0.9 or newer and run this again: https://github.com/hashicorp/serf',
  },
};

/** Other releases of Docker for tests, with their containerd, client and Compose. They use the machine's runc and docker-init. */
const enginePrograms = {
  'docker-26': engineOf('docker-26', 'trixie'),
  'docker-28': engineOf('docker-28', 'forky'),
};

function engineOf(name, suite) {
  const packages = ['docker.io', 'docker-cli', 'containerd', 'docker-compose'];
  const unpack = async (temporary) =>
    install(await unpackDebianPackages(packages, temporary, suite), name);
  return {
    paths: [`${name}/usr/sbin/dockerd`],
    sources: [[`Debian's packages of ${suite}`, unpack]],
    remedy: 'Tests on this release of Docker are skipped without it.',
  };
}

/** iproute2 and nftables of the oldest supported Debian, for a test. */
const oldPrograms = {
  'tools-bullseye': {
    paths: ['tools-bullseye/ip'],
    sources: [["Debian's packages of bullseye", unpackOldTools]],
    remedy: 'The test on the oldest supported tools is skipped without them.',
  },
};

/** nftables of newer releases of Debian, for a test. */
const newerPrograms = Object.fromEntries(
  ['trixie', 'testing'].map((suite) => [
    `nftables-${suite}`,
    {
      paths: [`nftables-${suite}/nft`],
      sources: [
        [`Debian's packages of ${suite}`, (temporary) => unpackNewerNftables(temporary, suite)],
      ],
      remedy: 'The test on this release of nftables is skipped without it.',
    },
  ]),
);

const condaNode = (name, arch) => ({
  paths: [`${name}/bin/node`],
  version: nodePins[arch].join('\n'),
  sources: [
    [
      "conda-forge's packages",
      async (temporary) => install(await unpackNode(arch, temporary), name),
    ],
  ],
  remedy: 'Check your connection, and run this again.',
});

const makersNode = (name, arch) => ({
  paths: [`${name}/bin/node`],
  get version() {
    return nodeReleasePin();
  },
  sources: [
    [
      "Node's own build",
      async (temporary) => install(await unpackNodeRelease(arch, temporary), name),
    ],
  ],
  remedy: nodeReleaseRemedy(arch),
});

/**
 * What the packages of `skein release` contain besides Skein. The names for the other processor type end with it, as in `node-26-arm64`.
 */
const packagedPrograms = {};
for (const arch of ['x64', 'arm64']) {
  const [node, nats, system] = ['node-26', 'nats-portable', 'worker-system'].map((name) =>
    arch === process.arch ? name : `${name}-${arch}`,
  );
  packagedPrograms[node] = arch in nodePins ? condaNode(node, arch) : makersNode(node, arch);
  // It needs no library of its machine. Debian's mirrors drop a version when the next one arrives; then the makers' build is used.
  packagedPrograms[nats] = {
    paths: [`${nats}/nats-server`],
    version: JSON.stringify(natsPins),
    sources: [
      [
        "Debian's packages",
        async (temporary) => install(await unpackPortableNats(arch, temporary), nats),
      ],
      natsSource(nats, arch),
    ],
    remedy: 'Check your connection. If it works, raise the pins in tools/setup/nats.mjs.',
  };
  packagedPrograms[system] = {
    paths: [`${system}/components.json`],
    version: workerSystemPin(),
    sources: [
      [
        "Debian's packages",
        async (temporary) => install(await unpackWorkerSystem(arch, temporary), system),
      ],
    ],
    remedy: 'The image of a worker can be built only on Debian.',
  };
  const koffi = `@koromix/koffi-linux-${arch}`;
  packagedPrograms[`koffi-${arch}`] = {
    paths: [`koffi-${arch}/package.json`],
    get version() {
      return locked(koffi).integrity;
    },
    sources: [
      ["its makers' npm package", (temporary) => unpackLocked(temporary, koffi, `koffi-${arch}`)],
    ],
    remedy: `The packages for ${arch} cannot be built without it.`,
  };
}

/** A newer etcd than the machine's, for tests of what differs between releases. */
const storePrograms = {
  'etcd-3.5': {
    paths: ['etcd-3.5/usr/bin/etcd'],
    sources: [["Debian's package of forky", unpackNewerEtcd]],
    remedy: 'Tests on this release of etcd are skipped without it.',
  },
};

/** Third-party clients of the etcd API and of Skein's plugins, for tests. Debian does not package them. */
const clientPrograms = {
  clients: {
    paths: ['clients/bin/traefik'],
    sources: [
      [
        "conda-forge's packages",
        (temporary) => unpackConda(temporary, 'clients', ['traefik', 'cni']),
      ],
    ],
    remedy: 'The tests with Traefik and cnitool are skipped unless these are on PATH.',
  },
  'current-caddy': {
    paths: ['current-caddy/bin/caddy'],
    sources: [
      ["conda-forge's package", (temporary) => unpackConda(temporary, 'current-caddy', ['caddy'])],
    ],
    remedy: 'The trial of the edge needs it.',
  },
  pebble: {
    paths: ['pebble/usr/bin/pebble'],
    sources: [debian('pebble')],
    remedy: 'The trial of the edge needs this certificate authority.',
  },
  'current-prometheus': {
    paths: ['current-prometheus/usr/bin/prometheus'],
    sources: [["Debian's package of forky", unpackNewerPrometheus]],
    remedy: 'The step monitoring of verify application needs it.',
  },
  'current-compose': {
    paths: ['current-compose/bin/docker-compose'],
    sources: [
      [
        "conda-forge's package",
        (temporary) => unpackConda(temporary, 'current-compose', ['docker-compose']),
      ],
    ],
    remedy: 'The tests with the current release of Compose are skipped without it.',
  },
  nomad: {
    paths: ['nomad/bin/nomad'],
    sources: [
      ["conda-forge's package", (temporary) => unpackConda(temporary, 'nomad', ['nomad=1.11'])],
    ],
    remedy: 'The part nomad of verify changes needs it.',
  },
  kubernetes: {
    paths: ['kubernetes/bin/kube-apiserver'],
    sources: [
      [
        "conda-forge's package",
        (temporary) => unpackConda(temporary, 'kubernetes', ['kubernetes-server=1.34']),
      ],
    ],
    remedy: 'The test with kube-apiserver is skipped unless it is on PATH.',
  },
};

const known = {
  ...programs,
  ...peerPrograms,
  ...enginePrograms,
  ...newerPrograms,
  ...oldPrograms,
  ...packagedPrograms,
  ...storePrograms,
  ...clientPrograms,
};

/** Path of the program, on PATH or unpacked; null if it is neither. */
export function found(name) {
  const unpacked = known[name].paths.map((place) => join(tools, place));
  return onPath(name) ?? unpacked.find(isFile) ?? null;
}

/** Runs the program, and returns why it does not work, or null. */
async function faultOf(name) {
  const { versionFlag } = known[name];
  const path = found(name);
  if (path === null) return `it does not contain ${name}`;
  if (versionFlag === undefined) return null;
  return run(path, [versionFlag]).then(
    () => null,
    (error) => error.message.trim().split('\n').slice(0, 2).join(': '),
  );
}

/**
 * Fetches the program unless it is on PATH, or a working copy of the pinned version is unpacked.
 * Returns where it came from.
 */
export async function provide(name, temporary) {
  const { sources, remedy, version } = known[name];
  const path = found(name);
  const oldFault = await faultOf(name);
  if (path !== null && !path.startsWith(`${tools}/`)) {
    if (oldFault === null) return 'on PATH';
    throw new SetupError(`${name} is on PATH, but does not work (${oldFault}). ${remedy}`);
  }
  const pinFile = join(tools, name, 'PINNED');
  const pinned = isFile(pinFile) ? readFileSync(pinFile, 'utf8') : undefined;
  if (oldFault === null && pinned === version) return 'unpacked earlier';
  const reasons = [];
  for (const [title, fetchProgram] of sources) {
    try {
      await fetchProgram(temporary);
      const fault = await faultOf(name);
      if (fault === null) {
        if (version !== undefined) writeFileSync(pinFile, version);
        return title;
      }
      reasons.push(`${title}: ${fault}`);
    } catch (error) {
      reasons.push(`${title}: ${reasonOf(error)}`);
    }
  }
  const tried = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`;
  throw new SetupError(`${name} is not on PATH and can't be fetched${tried}. ${remedy}`);
}

function reasonOf(error) {
  const lines = error.message.split('\n');
  return error.cause?.code ?? lines.find((line) => line.startsWith('E: ')) ?? lines[0];
}

/** Renames a complete folder, so that an interrupted set-up leaves no partial program. */
function install(folder, name) {
  mkdirSync(tools, { recursive: true });
  rmSync(join(tools, name), { recursive: true, force: true });
  renameSync(folder, join(tools, name));
}

const nftLibraries =
  'libnftables1 libnftnl11 libmnl0 libjansson4 libxtables12 libedit2 libbsd0 libmd0 libgmp10';
/** A wrapper script that starts an unpacked program with its unpacked libraries. */
const scriptOf = (program) => `#!/bin/sh
here=\${0%/*}
for folder in "$here"/lib/*-linux-gnu "$here"/usr/lib/*-linux-gnu; do libraries=\${libraries:+$libraries:}$folder; done
LD_LIBRARY_PATH=$libraries\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} exec "$here/${program}" "$@"
`;

/** Writes a wrapper script for each command into the top of an unpacked folder. */
function writeWrappers(folder, commands) {
  for (const command of commands) {
    const places = ['usr/bin', 'bin', 'usr/sbin', 'sbin'].map((place) => `${place}/${command}`);
    const program = places.find((place) => isFile(join(folder, place)));
    if (program === undefined) throw new SetupError(`it does not contain ${command}`);
    writeFileSync(join(folder, command), scriptOf(program), { mode: 0o755 });
  }
}

async function unpackOldTools(temporary) {
  const libraries = `${nftLibraries} libbpf0 libcap2 libelf1 libtinfo6 zlib1g`.split(' ');
  const packages = ['iproute2', 'nftables', ...libraries];
  const folder = await unpackDebianPackages(packages, temporary, 'bullseye');
  writeWrappers(folder, ['ip', 'bridge', 'nft']);
  install(folder, 'tools-bullseye');
}

/** With the libc that it needs. `loader PROGRAM…` runs any program with these libraries. */
async function unpackNewerNftables(temporary, suite) {
  const packages = ['nftables', ...nftLibraries.split(' '), 'libc6', 'libtinfo6'];
  const folder = await unpackDebianPackages(packages, temporary, suite);
  const libraries = `usr/lib/${machine()}-linux-gnu`;
  const loader = readdirSync(join(folder, libraries)).find((name) => name.startsWith('ld-linux'));
  const load = `exec "\${0%/*}/${libraries}/${loader}" --library-path "\${0%/*}/${libraries}"`;
  for (const [name, program] of Object.entries({ loader: '', nft: '"${0%/*}/usr/sbin/nft" ' })) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${load} ${program}"$@"\n`, { mode: 0o755 });
  }
  install(folder, `nftables-${suite}`);
}

const locked = (name) =>
  JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages[
    `node_modules/${name}`
  ];

/** A package of the lock file that npm does not install on this machine. */
async function unpackLocked(temporary, name, place) {
  const { version, integrity } = locked(name);
  const packed = await run('npm', ['pack', '--silent', `${name}@${version}`], { cwd: temporary });
  const archive = join(temporary, packed.trim());
  const sha512 = Buffer.from(integrity.replace('sha512-', ''), 'base64').toString('hex');
  demandChecksum(name, readFileSync(archive), sha512, 'sha512');
  await run('tar', ['-xzf', archive, '-C', temporary]);
  install(join(temporary, 'package'), place);
}

async function unpackNewerPrometheus(temporary) {
  install(await unpackDebianPackages(['prometheus'], temporary, 'forky'), 'current-prometheus');
}

async function unpackNewerEtcd(temporary) {
  install(await unpackDebianPackages(['etcd-server'], temporary, 'forky'), 'etcd-3.5');
}

async function unpackNewerSerf(temporary) {
  install(await unpackDebianPackages(['serf'], temporary, 'forky'), 'serf');
}

/** Debian has the sources of all Go libraries in one tree, so the build needs no Go modules. */
async function buildEtcdLoad(temporary) {
  const needed = await dependenciesOf(['golang-go', 'golang-etcd-server-dev'], temporary, 'forky');
  const packages = needed.filter((name) => name.startsWith('golang-'));
  const unpacked = await unpackDebianPackages(packages, temporary, 'forky');
  const folder = join(temporary, 'etcd-load');
  const env = {
    GOROOT: join(unpacked, 'usr/lib/go'),
    GOPATH: join(unpacked, 'usr/share/gocode'),
    GOCACHE: join(temporary, 'go-cache'),
    GO111MODULE: 'off',
    CGO_ENABLED: '0',
  };
  const build = ['build', '-o', join(folder, 'etcd-load'), etcdLoadSource];
  await run(join(env.GOROOT, 'bin/go'), build, { env });
  install(folder, 'etcd-load');
}

/** For programs that need no library but libc. */
async function unpackConda(temporary, name, packages) {
  const folder = join(temporary, name);
  await createCondaFolder(folder, temporary, ['--no-deps', ...packages]);
  install(folder, name);
}
