// Starts an engine next to its running containers. It must see their mounts to find its data.

import { expect } from '@jest/globals';
import type { DockerStack, HostId } from '@skein/harness';
import { engineCommand, enginePaths } from '@skein/docker-engines';
import { eventually } from '@skein/waiting';

/** `pid`: of a running container. */
export async function restartBeside(docker: DockerStack, host: HostId, pid: string): Promise<void> {
  const { body } = await docker.stack.call('GET', '/v1/cluster');
  const { dataDir } = docker.stack.cluster.record;
  const programs = { unshare: 'unshare', mount: 'mount' };
  const cgroupParent = `/skein-${body.clusterId}`;
  const command = engineCommand({ dataDir, host, programs, cgroupParent });
  const script = [
    `shim=$(sed -n 's/^PPid:[[:space:]]*//p' /proc/${pid}/status)`,
    `rm -f ${enginePaths(dataDir, host).execRoot}/containerd/containerd.pid`,
    `exec nsenter --net=/run/netns/host-${host} --mount=/proc/$shim/ns/mnt -- "$@"`,
  ].join(' && ');
  const argv = ['sh', '-c', script, 'sh', ...command.slice(command.indexOf('dockerd'))];
  const running = docker.stack.cluster.control.call('run', {
    world: true,
    argv,
    tag: 'engine',
    timeoutMs: 600_000,
  });
  running.catch(() => undefined);
  await eventually(async () => {
    const { code, stderr } = await docker.engines[host].try('ps');
    expect(code === 0 || stderr).toBe(true);
  });
}
