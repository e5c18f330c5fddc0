// The copy of Skein that runs: where its files are, where its local clusters keep theirs, and what people type to start it.

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

export { copyProgram } from './copy-program';
export * from './build-info';

type Environment = Readonly<Record<string, string | undefined>>;

/** The folder of the clone or package. The launcher `skein` sets it. */
export const homeFolder = (): string => process.env['SKEIN_HOME'] ?? process.cwd();

/**
 * Data, keys and logs of local clusters, and `client.json`. A clone has them in `.skein`, which set-up creates. A package may belong
 * to root or be replaced at any time, so its clusters belong to their user: $XDG_STATE_HOME/skein.
 */
export function stateFolder(home: string, environment: Environment = process.env): string {
  const own = join(home, '.skein');
  if (existsSync(own)) return own;
  const { XDG_STATE_HOME: given = '' } = environment;
  // The XDG specification: a relative path is invalid and ignored.
  return join(isAbsolute(given) ? given : join(homedir(), '.local', 'state'), 'skein');
}

const isClone = (home: string): boolean => existsSync(join(home, 'tools', 'setup.mjs'));

/** How people start this copy: `./skein` in a clone, otherwise `skein`. */
export const commandName = (home = homeFolder()): string => (isClone(home) ? './skein' : 'skein');

/** The packages of Debian and Ubuntu that have the programs which a local cluster needs. */
const packages: Readonly<Record<string, string>> = {
  'nats-server': 'nats-server',
  etcd: 'etcd-server',
  ping: 'iputils-ping',
  ip: 'iproute2',
  nft: 'nftables',
  unshare: 'util-linux',
  nsenter: 'util-linux',
  mount: 'mount',
};

/** What to do if one of them is missing. Set-up fetches them for a clone. */
export function remedyFor(program: string, home: string): string {
  // Set-up does not fetch it, since only clusters on etcd need it.
  if (isClone(home) && program !== 'etcd') return 'run ./skein setup';
  const debian = `install it (Debian, Ubuntu: apt install ${packages[program] ?? program}`;
  return `${debian}${program === 'nats-server' ? '; others: https://nats.io/download' : ''})`;
}

/** In the agent's identity folder. The agent writes its status as JSON to each connection, and closes it. */
export const statusSocketName = 'status.sock';
export const withdrawSocketName = 'withdraw.sock';

/** In the agent's state folder: the users that `skein rootless allow` has admitted. */
export const admissionsName = 'rootless-users.json';
/** Beside it. The agent reads that file when root connects, and answers when it has followed it. */
export const admissionsSocketName = 'rootless.sock';

/** Where systemd lets root reach the Podman of a user. */
export const podmanSocketOf = (uid: number): string => `/run/skein-podman/${uid}.sock`;

/** Whether this is the container that runs a worker on a host without a package. */
export const isWorkerContainer = (): boolean => existsSync('/etc/skein-worker-container');
/** On the host, while that container runs. Its `systemctl` asks there. */
export const supervisorSocket = '/run/skein-worker.sock';
