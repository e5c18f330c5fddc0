// The order of the engine's events decides whether a container is stopping, whatever the clock
// does.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { OwnStarts } from './own-starts';
import { DockerRuntime, type DockerRuntimeOptions } from './docker-runtime';
import type { EngineEvent } from './engine-api';

const hourMs = 3_600_000;
let runtime: DockerRuntime;
let startedAt: string;
let unread: EngineEvent[];
/** The container's state at its last inspection, which the share has too. */
let state: string | undefined;

beforeEach(() => {
  jest.useFakeTimers();
  state = undefined;
  const attachment = { EndpointID: 'e1', network: 'shop' };
  const container = async (): Promise<object> => ({
    Id: 'c1',
    Name: '/web',
    State: { Running: true, Pid: 0, StartedAt: startedAt, Error: '' },
    Config: { Labels: {}, StopSignal: '' },
    HostConfig: {},
    NetworkSettings: { Networks: [attachment], SandboxKey: '', Ports: [] },
  });
  runtime = new DockerRuntime({
    ownStarts: new OwnStarts(),
    api: { container },
    events: () => unread,
    time: systemTime,
    sandboxes: { isNamespace: () => false },
    pluginState: { bindings: new Map(), byEngineId: () => ({ id: 'own', network: 'shop' }) },
    cluster: {
      share: () => ({ networks: [] }),
      committed: () => ({ unready: state === 'stopping' ? state : undefined }),
    },
  } as unknown as DockerRuntimeOptions);
});
afterEach(() => void jest.useRealTimers());

async function happen(step: string): Promise<void> {
  if (step === 'back') return jest.setSystemTime(Date.now() - hourMs);
  if (step === 'forward') return jest.setSystemTime(Date.now() + hourMs);
  if (step === 'wait') return jest.advanceTimersByTimeAsync(hourMs / 6);
  if (step.endsWith('start')) startedAt = new Date().toISOString();
  if (step === 'missed-start') return;
  const Actor = { ID: 'c1', Attributes: { signal: '15' } };
  unread = [{ Type: 'container', Action: step, Actor, timeNano: Date.now() * 1e6 }];
  await runtime.follow(() => undefined, new AbortController().signal);
  if (step !== 'die') state = (await runtime.inspect('c1'))?.state;
}

it.each([
  ['running', 'start kill die back start'],
  ['running', 'start kill back missed-start'],
  ['stopping', 'start back kill'],
  ['stopping', 'start kill forward'],
  ['stopping', 'start kill back missed-start kill'],
  ['running', 'start kill back wait'],
])('a container is %s after: %s', async (expected, steps) => {
  for (const step of [...steps.split(' '), 'health_status']) await happen(step);
  expect(state).toBe(expected);
});
