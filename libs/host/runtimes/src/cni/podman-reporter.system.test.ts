// What the agent reports of Podman's containers, with a simulated API. test/docker has the real one.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import type { OwnEndpoint } from '@skein/agent';
import type { ShareEndpoint } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { noStandings } from '../../test/no-standings';
import { idPrefixes } from './container-interfaces';
import { PodmanReporter } from './podman-reporter';

const container = (Id: string, more: object = {}): object => ({
  Id,
  Names: [Id],
  State: 'running',
  ...more,
});

/** The descriptions that are sent, if the share has a ready endpoint with each of these names. */
async function reported(
  names: readonly string[],
  containers: readonly object[],
  { rounds = 1, stopped = [] }: { rounds?: number; stopped?: readonly string[] } = {},
): Promise<object[]> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-podman-'));
  const socket = join(folder, 'podman.sock');
  const api = createServer((_, response) => response.end(JSON.stringify(containers)));
  await new Promise<void>((resolve) => api.listen(socket, resolve));
  const own = names.map((name) => {
    const { ofInterface } = idPrefixes({ configName: 'web', containerId: name, ifname: 'eth0' });
    return { id: `${ofInterface}1`, name, aliases: [], sandbox: { interface: 'eth0' } };
  });
  const sent: object[] = [];
  const endpoints = {
    list: async () => own as unknown as ShareEndpoint[],
    network: () => undefined,
    name: () => undefined,
    stopped: stopped.map(
      (name) => ({ id: name, container: { name, isListed: true } }) as OwnEndpoint,
    ),
    giveBack: async (id: string) => void sent.push({ released: id }),
  };
  const reporter = new PodmanReporter({
    hostId: 'h1',
    socket,
    endpoints,
    standings: noStandings(),
    names: { useServers: () => undefined },
    time: systemTime,
    logger: silentLogger,
  });
  const describe = async (body: object): Promise<[]> => (sent.push(body), []);
  for (let round = 0; round < rounds; round += 1) await reporter.reportAll({ describe });
  await reporter.stop();
  api.close();
  rmSync(folder, { recursive: true });
  return sent;
}

it('reports only what has changed among 1,000 containers, and nothing of other runtimes', async () => {
  const names = Array.from({ length: 1_000 }, (_, at) => `c${at}`);
  const changes: Record<string, object> = {
    c1: { State: 'paused' },
    c2: { State: 'exited' },
    c3: { Labels: { 'com.docker.compose.service': 'Shop' } },
    c4: { Status: 'healthy' },
  };
  const containers = names.map((name) => container(name, changes[name]));
  expect(await reported([...names, 'of-containerd'], containers)).toMatchObject([
    { name: 'c1', readiness: 'paused' },
    { name: 'c2', readiness: 'stopped' },
    { name: 'c3', service: 'shop', readiness: 'ready' },
  ]);
});

it('takes neither service nor labels of Compose from an image that Compose has built', async () => {
  const built = { 'com.docker.compose.service': 'web', 'com.docker.compose.version': '5.5.1' };
  const [sent] = await reported(
    ['job'],
    [container('job', { Labels: { ...built, tier: 'back' } })],
  );
  expect(sent).toEqual(expect.objectContaining({ service: undefined, labels: { tier: 'back' } }));
});

it('reports a pod by its name, with the health of its running containers', async () => {
  const pod = { Pod: 'p1', PodName: 'shop' };
  const containers = [
    container('infra', { ...pod, IsInfra: true }),
    container('init', { ...pod, State: 'exited', Status: 'starting' }),
    container('server', { ...pod, Status: 'unhealthy' }),
  ];
  expect(await reported(['infra'], containers)).toMatchObject([
    { name: 'shop', readiness: 'unhealthy' },
  ]);
});

it('sends the labels once, with the ports, and those of all containers of a pod', async () => {
  const Ports = [{ host_port: 8080, container_port: 80, protocol: 'tcp', range: 1 }];
  const pod = { Pod: 'p1', PodName: 'infra' };
  const containers = [
    container('plain', { Labels: { tier: 'front' } }),
    container('infra', { ...pod, IsInfra: true, Ports }),
    container('server', { ...pod, Labels: { 'skein.service.check': 'tcp:80' } }),
  ];
  expect(await reported(['plain', 'infra'], containers, { rounds: 2 })).toMatchObject([
    { labels: { tier: 'front' } },
    { labels: { 'skein.service.check': 'tcp:80', 'skein.ports': '8080:80/tcp' } },
  ]);
});

it('releases the kept addresses of removed containers, and not those of a stopped container or pod', async () => {
  const containers = [
    container('db', { State: 'exited' }),
    container('infra', { State: 'exited', IsInfra: true, PodName: 'shop' }),
  ];
  const stopped = ['db', 'shop', 'removed'];
  expect(await reported([], containers, { stopped })).toEqual([{ released: 'removed' }]);
});
