// Runs a hundred containers on three engines while programs are killed, then compares the running containers with the endpoints of the
// cluster and checks that they reach each other.

import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import { lastingProblems } from '@skein/waiting';

const lanesOfEach = 2;
const settleMs = 150_000;

export interface RunOutcome {
  readonly succeeded: number;
  /** Names of containers whose `docker run` failed. */
  readonly failed: ReadonlySet<string>;
}

/** `disturb`: actions by the number of finished runs after which they start. Failed runs are not repeated. */
export async function hundredRuns(
  docker: DockerStack,
  network: string,
  disturb: ReadonlyMap<number, () => Promise<void>>,
): Promise<RunOutcome> {
  const names = Array.from({ length: 100 }, (_, at) => `run-${at + 1}`);
  const disturbances: Promise<void>[] = [];
  const failed = new Set<string>();
  let ended = 0;
  const lane = async (host: HostId, mine: string[]): Promise<void> => {
    for (let name = mine.shift(); name !== undefined; name = mine.shift()) {
      const { code } = await docker.tryRun(host, name, '--network', network);
      ended += 1;
      if (code !== 0) failed.add(name);
      const disturbance = disturb.get(ended);
      if (disturbance !== undefined) disturbances.push(disturbance());
    }
  };
  const lanes = hostIds.flatMap((host, index) => {
    const mine = names.filter((_, at) => at % hostIds.length === index);
    return Array.from({ length: lanesOfEach }, () => lane(host, mine));
  });
  await Promise.all(lanes);
  await Promise.all(disturbances);
  return { succeeded: names.length - failed.size, failed };
}

interface Running {
  readonly host: HostId;
  readonly name: string;
  readonly address: string;
}

export async function runningOn(docker: DockerStack, network: string): Promise<Running[]> {
  const format = `{{.Name}} {{(index .NetworkSettings.Networks "${network}").IPAddress}}`;
  const lists = await Promise.all(
    hostIds.map(async (host): Promise<Running[]> => {
      const ids = await docker.engines[host].run('ps', '-q', '--filter', `network=${network}`);
      if (ids === '') return [];
      const text = await docker.engines[host].run('inspect', '-f', format, ...ids.split('\n'));
      return text.split('\n').map((line) => {
        const [name = '', address = ''] = line.replace(/^\//, '').split(' ');
        return { host, name, address };
      });
    }),
  );
  return lists.flat();
}

/**
 * Compares running containers with the endpoints of the cluster until they match; otherwise returns the differences. If an engine is killed
 * between starting a container and saving that, it takes the container over after its restart, without a network and with the status
 * `Up 292 years`. Such a run has failed, and the container has no address.
 */
export function endpointDifferences(
  docker: DockerStack,
  network: string,
  failed: ReadonlySet<string>,
): Promise<readonly string[]> {
  return lastingProblems(async () => {
    const running = await runningOn(docker, network);
    const endpoints = await docker.endpoints(network);
    const held = endpoints.flatMap(({ host, addresses }) =>
      addresses.map((text) => `${text.split('/')[0] ?? ''} on ${host}`),
    );
    const addressed = running.filter(({ address }) => address !== '');
    const wanted = addressed.map(({ address, host }) => `${address} on ${host}`);
    return [
      ...running
        .filter(({ name, address }) => address === '' && !failed.has(name))
        .map(({ name, host }) => `${name} runs on ${host} without an address`),
      ...twice(addressed.map(({ address }) => address)).map(
        (each) => `${each} is used by two containers`,
      ),
      ...twice(held).map((each) => `${each} has two endpoints`),
      ...wanted.filter((each) => !held.includes(each)).map((each) => `${each} has no endpoint`),
      ...held
        .filter((each) => !wanted.includes(each))
        .map((each) => `${each} has an endpoint but no container`),
    ];
  }, settleMs);
}

function twice(values: readonly string[]): string[] {
  return values.filter((value, at) => values.indexOf(value) !== at);
}

/** Addresses of running containers that the given container can't reach. */
export async function unreachable(
  docker: DockerStack,
  network: string,
  from: { host: HostId; name: string },
): Promise<string[]> {
  const running = await runningOn(docker, network);
  const addresses = running.map(({ address }) => address).filter((address) => address !== '');
  const each = 'for a in "$@"; do ping -c 1 -W 2 "$a" >/dev/null || echo "$a"; done';
  const exec = ['exec', from.name, 'sh', '-c', each, 'sh', ...addresses];
  const text = await docker.engines[from.host].run(...exec);
  return text === '' ? [] : text.split('\n');
}
