// What the agent does with Podman's containers, with a simulated API and a clock that runs a
// hundred times as fast. test/hosts/runtimes has the real Podman.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type { Description } from '@skein/agent';
import type { Time } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { GivenHost } from '../../test/given-host';
import { idOf, mac, SimulatedPodman, type SimulatedContainer } from '../../test/simulated-podman';
import { idPrefixes } from '../cni/endpoint-ids';
import { PodmanLink } from './podman-link';

const outage = "unavailable: Skein's cluster does not answer";
/** The regular comparison, which runs only when a test calls for it. */
let compareRegularly: (() => void) | undefined;
const time: Time = {
  ...systemTime,
  after: (ms, run, isRegular) => {
    if (!isRegular || ms <= 1_000) return systemTime.after(ms / 100, run);
    compareRegularly = run;
    return () => undefined;
  },
};

let stateDir: string;
let podman: SimulatedPodman;
let host: GivenHost;
let link: PodmanLink;

function startAgent(): void {
  link = new PodmanLink({
    hostId: 'h1',
    socket: join(stateDir, 'podman.sock'),
    endpoints: host.endpoints,
    names: {
      expectServers: async () => undefined,
      useServers: () => undefined,
      useBridges: () => undefined,
    },
    stateDir,
    time,
    logger: silentLogger,
  });
  link.event({ kind: 'connected' });
}

function endpointIdOf(name: string): string {
  const key = { configName: 'web', containerId: idOf(name), ifname: 'eth0' };
  return `${idPrefixes(key).ofInterface}1`;
}

/** Starts the agent on a host whose share has an endpoint for each name, all with these aliases. */
function run(attached: string[], containers: SimulatedContainer[], aliases: string[] = []): void {
  podman.containers = containers;
  host.endpointsInShare = attached.map((name) => {
    const sandbox = { netns: `/run/netns/${name}`, interface: 'eth0' };
    return { id: endpointIdOf(name), host: 'h1', networkId: 'n1', name, aliases, mac, sandbox };
  });
  startAgent();
}

const lastOf = (name: string): Description | undefined =>
  host.described.findLast(({ endpointId }) => endpointId === endpointIdOf(name));
const reported = (name: string, fields: object): Promise<unknown> =>
  eventually(() => expect(lastOf(name)).toMatchObject({ ...fields }));
const inspectionsOf = (name: string): number =>
  podman.requests.filter((line) => line === `GET containers/${idOf(name)}/json`).length;
const lists = (): number => podman.requests.filter((line) => line === 'GET containers/json').length;

beforeEach(async () => {
  stateDir = mkdtempSync(join(tmpdir(), 'skein-podman-'));
  podman = new SimulatedPodman();
  host = new GivenHost();
  await podman.listen(join(stateDir, 'podman.sock'));
});
afterEach(async () => {
  await link.stop();
  podman.close();
  rmSync(stateDir, { recursive: true });
});

describe('reports', () => {
  it('cover 1,000 containers once each, and nothing of other runtimes', async () => {
    const names = Array.from({ length: 1_000 }, (_, at) => `c${at}`);
    const changes: Record<string, Partial<SimulatedContainer>> = {
      c1: { state: 'paused' },
      c2: { state: 'exited' },
      c3: { labels: { 'com.docker.compose.service': 'Shop' } },
    };
    run(
      [...names, 'of-containerd'],
      names.map((name) => ({ name, ...changes[name] })),
    );
    await reported('c999', { readiness: 'ready' });
    expect(host.described).toHaveLength(1_000);
    expect(host.described.slice(1, 4)).toMatchObject([
      { name: 'c1', readiness: 'paused' },
      { readiness: 'stopped' },
      { name: 'c3', service: 'shop', readiness: 'ready' },
    ]);
  });

  it('follow the events, without another list', async () => {
    run(['web'], [{ name: 'web', health: 'starting' }]);
    await reported('web', { readiness: 'starting' });
    await eventually(() => expect(podman.isFollowed).toBe(true));
    const before = lists();
    for (const [facts, action, readiness] of [
      [{ health: 'healthy' }, 'health_status', 'ready'],
      [{ state: 'paused' }, 'pause', 'paused'],
      [{ state: 'running' }, 'unpause', 'ready'],
      [{ state: 'exited' }, 'died', 'stopped'],
    ] as const) {
      podman.change('web', facts, action);
      await reported('web', { readiness });
    }
    expect(lists()).toBe(before);
  });

  it.each([
    ['web', 'web'],
    ['member', 'infra'],
  ])('tell when the replica %s begins to stop, which has no event', async (name, attached) => {
    const pod = { pod: 'shop', owner: 'infra' };
    run(
      ['web', 'infra'],
      [{ name: 'web' }, { name: 'infra', pod: 'shop', isInfra: true }, { name: 'member', ...pod }],
      ['shop'],
    );
    await reported(attached, { readiness: 'ready' });
    podman.change(name, { state: 'stopping' });
    await reported(attached, { readiness: 'stopping' });
  });

  it("inspect a pod's member only once, since Podman can deadlock at its removal", async () => {
    const member = { name: 'member', pod: 'shop', owner: 'infra', health: 'starting' };
    run(['infra'], [{ name: 'infra', pod: 'shop', isInfra: true }, member]);
    await reported('infra', { readiness: 'starting' });
    await eventually(() => expect(podman.isFollowed).toBe(true));
    for (const [facts, action, readiness] of [
      [{ health: 'healthy' }, 'health_status', 'ready'],
      [{ state: 'exited' }, 'died', 'unhealthy'],
      [{ state: 'running', health: 'starting' }, 'start', 'starting'],
    ] as const) {
      podman.change('member', facts, action);
      await reported('infra', { readiness });
    }
    expect(inspectionsOf('member')).toBe(1);
  });

  it('name the owner that each sidecar has left, and inspect no sidecar', async () => {
    const owners = Array.from({ length: 50 }, (_, at) => `owner${at}`);
    const sidecars = ['owner3', 'owner49', 'unattached'].map((owner) => ({
      name: `of-${owner}`,
      owner,
    }));
    run(owners, [...[...owners, 'unattached'].map((name) => ({ name })), ...sidecars]);
    await eventually(() => expect(podman.isFollowed).toBe(true));
    podman.change('of-unattached', {}, 'start');
    const left = ['owner3', 'owner49'].map((owner) => ({
      code: 'sidecar_left',
      detail: expect.stringMatching(`of-${owner} on h1.* ${owner}\\b`),
    }));
    await eventually(() => expect(link.problems()).toMatchObject(left));
    expect(sidecars.map(({ name }) => inspectionsOf(name))).toEqual([0, 0, 0]);
  });

  it('have the result of a health check whose event is turned off', async () => {
    run(['web'], [{ name: 'web', health: 'healthy', checkIntervalMs: 1_000 }]);
    await reported('web', { readiness: 'ready' });
    podman.change('web', { health: 'unhealthy' });
    await reported('web', { readiness: 'unhealthy' });
  });

  it('go on if Podman keeps no events', async () => {
    podman.statusOf = (request) => (request === 'GET events' ? 500 : 200);
    run(['web'], [{ name: 'web' }]);
    await reported('web', { readiness: 'ready' });
    podman.change('web', { state: 'paused' });
    await reported('web', { readiness: 'paused' });
  });

  it('name a pod, with the health of its running containers and the labels of all', async () => {
    const member = { pod: 'shop', owner: 'infra' };
    const ports = { '80/tcp': [{ HostPort: '8080' }] };
    run(
      ['infra'],
      [
        { name: 'infra', pod: 'shop', isInfra: true, ports },
        { name: 'init', ...member, state: 'exited', health: 'starting', labels: { tier: 'back' } },
        { name: 'server', ...member, health: 'unhealthy', labels: { 'skein.spread': 'true' } },
      ],
    );
    const labels = { tier: 'back', 'skein.spread': 'true', 'skein.ports': '8080:80/tcp' };
    await reported('infra', { name: 'shop', readiness: 'unhealthy', labels });
  });

  it.each([
    ['shop_web_1', undefined],
    ['shop_web_tmp4711', 'True'],
  ])("mark podman-compose's %s as a one-off container: %s", async (name, oneOff) => {
    const labels = {
      'io.podman.compose.project': 'shop',
      'com.docker.compose.project': 'shop',
      'com.docker.compose.service': 'web',
      'com.docker.compose.container-number': '1',
    };
    run([name], [{ name, labels, aliases: ['web'] }]);
    await reported(name, { service: 'web' });
    expect(lastOf(name)?.labels?.['com.docker.compose.oneoff']).toBe(oneOff);
  });
});

it('releases the kept addresses of removed containers, and not of a stopped container or pod', async () => {
  host.stopped = ['db', 'shop', 'removed'].map((name) => ({
    id: `cni-${name}`,
    networkId: 'n1',
    container: { name, isListed: true },
  }));
  const infra = { name: 'infra', pod: 'shop', isInfra: true };
  run(
    [],
    [{ name: 'db' }, infra].map((container) => ({ ...container, state: 'exited' })),
  );
  await eventually(() => expect(host.givenBack).toEqual(['cni-removed']));
});

it('lets go of Podman when its last container has left', async () => {
  run(['web'], [{ name: 'web' }]);
  await eventually(() => expect(podman.isFollowed).toBe(true));
  host.endpointsInShare = [];
  compareRegularly?.();
  await eventually(() => expect(podman.isFollowed).toBe(false));
});

describe('a refused start', () => {
  const db = { name: 'db', state: 'exited', policy: 'always' };
  const waiting = (): string[] => readdirSync(join(stateDir, 'podman-waiting'));
  const untilForgotten = (): Promise<unknown> => eventually(() => expect(waiting()).toEqual([]));

  it.each([
    ['always', 'exited', 1],
    ['unless-stopped', 'created', 1],
    ['on-failure', 'exited', 1],
    ['always', 'running', 0],
    ['no', 'exited', 0],
  ])(
    'with the policy %s is repeated for a container that is %s %d times',
    async (policy, state, starts) => {
      run([], [{ name: 'db', policy, state }]);
      link.refused(idOf('db'), outage);
      link.refused(idOf('db'), outage);
      await untilForgotten();
      expect(podman.started).toEqual(Array(starts).fill('db'));
    },
  );

  it('of a pod is repeated for those of its containers that are meant to run', async () => {
    const member = { state: 'exited', pod: 'shop', owner: 'infra' };
    run(
      [],
      [
        { name: 'infra', state: 'exited', pod: 'shop', isInfra: true, isStoppedByUser: true },
        { name: 'web', ...member, policy: 'always', isStoppedByUser: true },
        { name: 'cache', ...member, policy: 'unless-stopped' },
        { name: 'stopped', ...member, policy: 'unless-stopped', isStoppedByUser: true },
        { name: 'job', ...member, policy: 'no' },
        { name: 'of-another-pod', state: 'exited', policy: 'always', owner: 'other' },
      ],
    );
    host.isDrained = true;
    link.refused(idOf('infra'), 'host_draining: This host is drained');
    const down = ['web', 'cache'].map((name) => ({ name, state: 'waiting' }));
    await eventually(() => expect(link.down).toEqual(down));
    host.isDrained = false;
    await eventually(() => expect(podman.started).toEqual(['infra', 'web', 'cache']));
  });

  it.each([
    ['this release', outage],
    ['0.8.0', ''],
  ])('is repeated by the next agent from the file of %s', async (_, text) => {
    mkdirSync(join(stateDir, 'podman-waiting'));
    writeFileSync(join(stateDir, 'podman-waiting', idOf('db')), text);
    run([], [{ ...db }]);
    await untilForgotten();
    expect(podman.started).toEqual(['db']);
  });

  it('is not repeated after a stop by its user, a first start or a lasting refusal', async () => {
    run(
      [],
      [
        { ...db, policy: 'unless-stopped', isStoppedByUser: true },
        { ...db, name: 'new', hasRun: false },
        { ...db, name: 'fixed' },
      ],
    );
    link.refused(idOf('db'), outage);
    link.refused(idOf('new'), outage);
    link.refused(idOf('fixed'), 'address_taken: 10.1.0.2');
    const down = [
      { name: 'new', state: 'left' },
      { name: 'fixed', state: 'failed', reason: 'address_taken: 10.1.0.2' },
    ];
    await eventually(() => expect(link.down).toMatchObject(down));
    podman.containers = [];
    await untilForgotten();
    await eventually(() => expect([...podman.started, ...link.down]).toEqual([]));
  });

  it('is repeated again if it is refused again, and not if it fails otherwise', async () => {
    let starts = 0;
    podman.statusOf = (request) => {
      if (!request.endsWith('/start')) return 200;
      if ((starts += 1) === 1) link.refused(idOf('db'), outage);
      return 500;
    };
    run([], [{ ...db }]);
    link.refused(idOf('db'), outage);
    const down = [{ name: 'db', state: 'failed', reason: 'Podman answered 500: refused' }];
    await eventually(() => expect(link.down).toEqual(down));
    expect(starts).toBe(2);
  });

  it('waits while Podman cannot list its containers', async () => {
    podman.statusOf = () => (lists() < 8 ? 500 : 200);
    run([], [{ ...db }]);
    link.refused(idOf('db'), outage);
    await eventually(() => expect(podman.started).toEqual(['db']));
  });

  it('leaves no file for the id of another runtime', () => {
    run([], []);
    link.refused('../default-db', outage);
    expect(readdirSync(stateDir)).toEqual(['podman.sock']);
  });
});
