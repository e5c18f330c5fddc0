// Records what the store and the agents keep about the containers of Docker, Podman and a rootless
// user. A local cluster has no such runtimes, so this needs booted hosts.

import { addRootlessUser, busyboxArchive, type HostId, type Hosts } from '@skein/application';
import { soon, webServer } from '../hosts/booted-hosts';
import { Projects } from '../hosts/upgrade/projects';
import { rootlessUser } from '../hosts/upgrade/runtimes';

export interface RecordedContainers {
  /** The value of each key of the store. */
  readonly store: Readonly<Record<string, string>>;
  /** For each host, the text of the files in its agent's folder, by their paths there. */
  readonly files: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

export const containersSuffix = '.containers.json';
const stateDir = '/var/lib/skein-agent';

/** The hosts h1, h2 and h3 must be a cluster. */
export async function recordContainers(hosts: Hosts): Promise<RecordedContainers> {
  for (const host of ['h2', 'h3'] as const)
    await hosts.on(host, `${busyboxArchive} | podman import -q - busybox`);
  await addRootlessUser(hosts, 'h3', rootlessUser);
  await new Projects(hosts, 'h1', 'h3').start();
  await refuseStarts(hosts, 'h2');
  const { kvs } = JSON.parse(await hosts.on('h1', 'skein kv get --prefix /skein/ --json')) as {
    kvs: { key: string; value: string }[];
  };
  return {
    store: Object.fromEntries(kvs.map(({ key, value }) => [key, value])),
    files: {
      h1: await filesOf(hosts, 'h1'),
      h2: await filesOf(hosts, 'h2'),
      h3: await filesOf(hosts, 'h3'),
    },
  };
}

/** Each runtime gets a network of Compose, and a container that waits for the end of a drain. */
async function refuseStarts(hosts: Hosts, host: HostId): Promise<void> {
  const run = (runtime: string): string =>
    `${runtime} run -d --name ${runtime}-job --restart always --network ${runtime}_default ${webServer('job')}`;
  await hosts.on(
    host,
    `docker network create -d skein --ipam-driver skein --label com.docker.compose.network=default docker_default
     podman network create -d skein --label com.docker.compose.project=podman podman_default
     ${run('docker')}; ${run('podman')}`,
  );
  await hosts.on('h1', `skein host drain ${host}`);
  await hosts.on(
    host,
    'systemctl restart docker; podman stop podman-job; ! podman start podman-job',
  );
  await soon(() => hosts.on(host, `cd ${stateDir}; ls docker-refusals.json podman-refusals.json`));
}

async function filesOf(hosts: Hosts, host: HostId): Promise<Record<string, string>> {
  const find = `cd ${stateDir}; find docker-* podman* rootless-* saved-state.jsonl -type f || true`;
  const files: Record<string, string> = {};
  for (const path of (await hosts.on(host, find)).split('\n').toSorted()) {
    // The last line break of a journal tells that its line is whole.
    const encoded = await hosts.on(host, `base64 ${stateDir}/${path}`);
    files[path] = Buffer.from(encoded, 'base64').toString();
  }
  return files;
}
