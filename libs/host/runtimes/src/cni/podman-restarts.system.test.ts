// Which containers the agent starts after an outage, with a simulated API.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { PodmanRestarts } from './podman-restarts';

interface Container {
  readonly name: string;
  readonly policy: string;
  readonly state?: string;
  readonly startedAt?: string;
  readonly needs?: string;
  readonly isStoppedByUser?: boolean;
}

const idOf = (name: string): string => Buffer.from(name).toString('hex').padEnd(64, '0');

let stateDir: string;
let api: Server;
let containers: Container[];
let started: string[];
let pauses: number;
/** Returns the status of Podman's answer. */
let onCall: (method: string) => number;

const isClusterUp = (): boolean => pauses >= 5;

function newAgent(): PodmanRestarts {
  const after: Time['after'] = (_, run) => {
    pauses += 1;
    const timer = setImmediate(run);
    return () => clearImmediate(timer);
  };
  const [podmanSocket, time] = [join(stateDir, 'podman.sock'), { ...systemTime, after }];
  return new PodmanRestarts({
    podmanSocket,
    stateDir,
    refused: {
      noteRefusal: () => undefined,
      obstacleOf: (_id, _name, hasRun) => (hasRun ? undefined : 'new'),
      keepOnly: () => undefined,
      started: () => undefined,
    },
    isClusterUp,
    isDrained: () => false,
    time,
    logger: silentLogger,
  });
}

function answer(method: string, url: string): unknown {
  const found = containers.find(({ name }) => url.includes(idOf(name)));
  if (found === undefined)
    return containers.map(({ name, state = 'exited' }) => ({ Id: idOf(name), State: state }));
  if (method === 'POST') started.push(isClusterUp() ? found.name : 'too early');
  return {
    Id: idOf(found.name),
    Name: found.name,
    Dependencies: found.needs === undefined ? [] : [idOf(found.needs)],
    State: {
      StoppedByUser: found.isStoppedByUser,
      StartedAt: found.startedAt ?? '2026-01-01T00:00:00Z',
    },
    HostConfig: { RestartPolicy: { Name: found.policy } },
  };
}

beforeEach(async () => {
  stateDir = mkdtempSync(join(tmpdir(), 'skein-podman-'));
  [containers, started, pauses, onCall] = [[{ name: 'db', policy: 'always' }], [], 0, () => 200];
  api = createServer(({ method = '', url = '' }, response) => {
    response.statusCode = onCall(method);
    response.end(JSON.stringify(answer(method, url)));
  });
  await new Promise<void>((resolve) => api.listen(join(stateDir, 'podman.sock'), resolve));
});

afterEach(() => {
  api.close();
  rmSync(stateDir, { recursive: true });
});

it.each([
  ['always', 'exited', 1],
  ['unless-stopped', 'created', 1],
  ['always', 'running', 0],
  ['no', 'exited', 0],
])('with the policy %s, starts a container that is %s %d times', async (policy, state, starts) => {
  containers = [{ name: 'db', policy, state }];
  const restarts = newAgent();
  await Promise.all([restarts.failed(idOf('db')), restarts.failed(idOf('db'))]);
  expect(started).toEqual(Array(starts).fill('db'));
});

it('starts the containers of a pod whose infra container was refused, and no others', async () => {
  containers = [
    { name: 'infra', policy: '' },
    { name: 'web', policy: 'always', needs: 'infra', isStoppedByUser: true },
    { name: 'cache', policy: 'unless-stopped', needs: 'infra' },
    { name: 'stopped', policy: 'unless-stopped', needs: 'infra', isStoppedByUser: true },
    { name: 'job', policy: 'no', needs: 'infra' },
    { name: 'of-another-pod', policy: 'always', needs: 'other' },
  ];
  await newAgent().failed(idOf('infra'));
  expect(started).toEqual(['web', 'cache']);
});

it('starts a container that was refused by an earlier agent, and then forgets it', async () => {
  const earlier = newAgent();
  const ended = earlier.failed(idOf('db'));
  earlier.stop();
  await ended;
  expect(started).toEqual([]);
  newAgent();
  await eventually(() => expect(readdirSync(join(stateDir, 'podman-waiting'))).toEqual([]));
  expect(started).toEqual(['db']);
});

it('leaves a container alone that its user has stopped, and names one that has never run', async () => {
  containers = [
    { name: 'db', policy: 'unless-stopped', isStoppedByUser: true },
    { name: 'web', policy: 'always', startedAt: '0001-01-01T00:00:00Z' },
  ];
  const restarts = newAgent();
  const ended = Promise.all(containers.map(({ name }) => restarts.failed(idOf(name))));
  await eventually(() => expect(restarts.down).toMatchObject([{ name: 'web', state: 'left' }]));
  containers = [];
  await ended;
  expect([...started, ...restarts.down]).toEqual([]);
});

it('repeats a start that was refused again', async () => {
  const restarts = newAgent();
  onCall = (method) => {
    if (method !== 'POST' || started.length > 0) return 200;
    void restarts.failed(idOf('db'));
    return 500;
  };
  await restarts.failed(idOf('db'));
  expect(started).toEqual(['db', 'db']);
});

it('keeps a container waiting while Podman cannot list it', async () => {
  onCall = () => (pauses < 8 ? 500 : 200);
  await newAgent().failed(idOf('db'));
  expect(started).toEqual(['db']);
});

it('writes no file for the id of another runtime', async () => {
  await newAgent().failed('../default-db');
  expect(readdirSync(stateDir)).toEqual(['podman.sock']);
});
