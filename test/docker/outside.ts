// Containers with one outbound network: they reach an "internet" beyond their host, and are reached at their ports.

import { expect } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { netnsOfContainer } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { outside, useOutsideServer } from './lookup/lookup-programs';
import { forEach } from './runtime-steps';
import { exceptSwarm, output, runtimeNames, type HostRuntimes } from './runtimes';
import { hostAddresses } from './swarm-stack';

const router = '192.0.2.200';
const internet = outside['example.com'];
const server = ['httpd', '-f', '-p', '80', '-h', '/etc'];
const wget = (url: string): string[] => ['timeout', '10', 'wget', '-q', '-O', '-', url];

/** Creates the network `open`, and a namespace with a web server that only h2 has a route to. It has no route to any container. */
export async function openInternet(docker: DockerStack): Promise<void> {
  const { control } = docker.stack.cluster;
  await control.call('addContainer', { name: 'internet' });
  const script = [
    'ip link add to-internet type veth peer name eth0 netns "$0"',
    'ip link set to-internet master underlay up',
    `ip -n "$0" addr add ${router}/24 dev eth0; ip -n "$0" link set eth0 up`,
    `ip -n "$0" addr add ${internet}/32 dev lo`,
    `ip -n host-h2 route add ${internet} via ${router}`,
    'ip netns exec "$0" busybox httpd -p 80 -h /etc >/dev/null 2>&1',
  ];
  const argv = ['sh', '-ec', script.join('\n'), netnsOfContainer('internet')];
  await output(control.call('run', { world: true, argv }));
  await docker.network('open', '10.84.9.0/24', { outbound: true });
}

function fromInternet({ stack }: DockerStack, port: number | string): Promise<string> {
  const argv = ['busybox', ...wget(`http://${hostAddresses.h2}:${port}/resolv.conf`)];
  return output(stack.cluster.control.call('run', { container: 'internet', argv }));
}

export async function reachOutsideWithOneNetwork(
  docker: DockerStack,
  runtimes: HostRuntimes,
  folder: string,
): Promise<void> {
  await useOutsideServer(docker, folder);
  const lives = forEach(exceptSwarm, async (name) => {
    const runtime = runtimes[name];
    const port = 9_080 + runtimeNames.indexOf(name);
    const published = name === 'docker' ? {} : { port, hasNoBridge: true };
    await runtime.start({ name: `out-${name}`, network: 'open', ...published });
    expect((await runtime.exec(`out-${name}`, 'ip', '-o', 'link')).match(/eth\d/g)).toEqual([
      'eth0',
    ]);
    await eventually(async () => {
      expect(await runtime.exec(`out-${name}`, ...wget('http://example.com/group'))).toContain(
        'root',
      );
    });
    // It is only a namespace. The server ends with the cluster.
    if (name === 'netavark')
      await runtime.exec(`out-${name}`, 'sh', '-c', 'busybox httpd -p 80 -h /etc >/dev/null 2>&1');
    if (name !== 'docker') await eventually(() => fromInternet(docker, port));
    await runtime.remove(`out-${name}`);
    await eventually(() => expect(fromInternet(docker, port)).rejects.toThrow('refused'));
  });
  expect(await lives.start()).toEqual([]);
  // The bridge takes the default route, and publishes the port.
  await runtimes.podman.start({ name: 'both', network: 'open', port: 9_090 });
  const argv = ['busybox', ...wget(`http://${hostAddresses.h2}:9090/resolv.conf`)];
  await eventually(() =>
    output(docker.stack.cluster.control.call('run', { netns: 'host-h2', argv })),
  );
  await runtimes.podman.remove('both');
}

export async function leaveOutGatewayBridge(docker: DockerStack): Promise<void> {
  const { h2 } = docker.engines;
  const run = (name: string, ...options: string[]) =>
    h2.run('run', '-d', '--name', name, '--network', 'open', ...options, imageName, ...server);
  const expectRoutes = (name: string, families?: readonly string[]) =>
    eventually(async () => {
      const { body } = await docker.stack.call('GET', `/v1/networks/open/endpoints/${name}`);
      expect([body.name, body.defaultRoutes]).toEqual([name, families]);
    });
  await Promise.all([run('direct'), run('mapped', '-p', '80')]);
  expect((await h2.run('exec', 'direct', 'ip', '-o', 'link')).match(/eth\d/g)).toEqual(['eth0']);
  for (const name of ['direct', 'mapped']) {
    expect(await h2.run('exec', name, ...wget(`http://${internet}/group`))).toContain('root');
  }
  const [port = ''] = /\d+$/m.exec(await h2.run('port', 'mapped', '80')) ?? [];
  expect(await fromInternet(docker, port)).toContain('nameserver');

  await expectRoutes('direct');
  expect((await docker.stack.call('PATCH', '/v1/networks/open', { hostAccess: true })).status).toBe(
    200,
  );
  await expectRoutes('direct', ['ipv4']);
  await expectRoutes('mapped');
  // Docker takes the gateway of the network with the first name.
  await h2.run('network', 'create', '--subnet', '172.30.9.0/24', 'a-bridge');
  await h2.run('network', 'connect', 'a-bridge', 'direct');
  await expectRoutes('direct');
  await h2.run('network', 'disconnect', 'a-bridge', 'direct');
  await expectRoutes('direct', ['ipv4']);
  await h2.run('rm', '-f', 'direct', 'mapped');
  await h2.run('network', 'rm', 'a-bridge');
}

export async function limitWayOut(docker: DockerStack): Promise<void> {
  const { stack, engines } = docker;
  await useOutsideServer(docker, stack.dataDir);
  await stack.skein('policy allow open --from any --to domain=example.com --port 80');
  await stack.skein('policy allow open --from any --to domain=wiki.corp.test --port 1');
  await stack.skein('network update open --policy deny');
  const fetches = async (name: string, site: string): Promise<boolean> =>
    (await engines.h2.try('exec', name, ...wget(`http://${site}/group`))).code === 0;
  const containers = { direct: [], mapped: ['-p', '9070:80'] };
  for (const [name, ports] of Object.entries(containers)) {
    await engines.h2.run(
      'run',
      '-d',
      '--name',
      name,
      '--network',
      'open',
      ...ports,
      imageName,
      ...server,
    );
    // The agent needs a moment to notice the host's new name server.
    await eventually(() => engines.h2.run('exec', name, 'nslookup', '-type=a', 'wiki.corp.test.'));
    const secret = await engines.h2.try('exec', name, 'nslookup', '-type=a', 'secret.corp.test.');
    expect(secret.stdout).toContain('NXDOMAIN');
    const fetched: boolean[] = [];
    for (const site of [internet, 'example.com', internet, router])
      fetched.push(await fetches(name, site));
    expect([name, fetched]).toEqual([name, [false, true, true, false]]);
  }
  await expect(fromInternet(docker, 9_070)).rejects.toThrow('Connection refused');
  await stack.skein('policy allow open --from outside --to name=mapped --port 80');
  expect(await fromInternet(docker, 9_070)).toContain('nameserver');
  const overBridge = ['exec', 'mapped', 'ping', '-c', '1', '-W', '1', '-I', 'eth1', router];
  expect(await engines.h2.try(...overBridge)).toMatchObject({ code: 1 });
  await stack.skein('network update open --no-confined');
  await engines.h2.run(...overBridge);
  await engines.h2.run('rm', '-f', ...Object.keys(containers));
}
