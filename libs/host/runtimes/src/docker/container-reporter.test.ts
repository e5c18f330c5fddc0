// The order of the engine's events decides whether a container is stopping, whatever the clock
// does.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { noStandings } from '../../test/no-standings';
import { ContainerReporter, type ContainerReporterOptions } from './container-reporter';
import type { EngineEvent } from './engine-api';

const hourMs = 3_600_000;
let reporter: ContainerReporter;
let startedAt: string;
let reported: string | undefined;

beforeEach(() => {
  jest.useFakeTimers();
  reported = undefined;
  const attachment = { EndpointID: 'e1', network: 'shop' };
  const container = async (): Promise<object> => ({
    Id: 'c1',
    Name: '/web',
    State: { Running: true, Pid: 0, StartedAt: startedAt },
    Config: { Labels: {}, StopSignal: '' },
    HostConfig: {},
    NetworkSettings: { Networks: [attachment], SandboxKey: '', Ports: [] },
  });
  reporter = new ContainerReporter({
    api: { container },
    standings: noStandings(),
    time: systemTime,
    sandboxes: { isNamespace: () => false, routesField: async () => ({}) },
    pluginState: {
      bindings: new Map(),
      byEngineId: () => ({ id: 'own', network: 'shop' }),
      put: jest.fn(),
    },
    endpoints: { name: jest.fn() },
    describe: async ({ readiness }: { readiness: string }) => ((reported = readiness), []),
    committed: () => ({ aliases: [], unready: reported === 'ready' ? undefined : reported }),
    share: jest.fn(),
    save: jest.fn(),
    onRunning: jest.fn(),
    onFault: (thrown: unknown) => (reported = String(thrown)),
  } as unknown as ContainerReporterOptions);
});
afterEach(() => void jest.useRealTimers());

async function happen(step: string): Promise<void> {
  if (step === 'back') return jest.setSystemTime(Date.now() - hourMs);
  if (step === 'forward') return jest.setSystemTime(Date.now() + hourMs);
  if (step === 'wait') return jest.advanceTimersByTimeAsync(hourMs / 6);
  if (step.endsWith('start')) startedAt = new Date().toISOString();
  if (step === 'missed-start') return;
  const Actor = { ID: 'c1', Attributes: { signal: '15' } };
  const event = { Type: 'container', Action: step, Actor, timeNano: Date.now() * 1e6 };
  reporter.handle(event as EngineEvent);
  await jest.advanceTimersByTimeAsync(100);
}

it.each([
  ['ready', 'start kill die back start'],
  ['ready', 'start kill back missed-start'],
  ['stopping', 'start back kill'],
  ['stopping', 'start kill forward'],
  ['stopping', 'start kill back missed-start kill'],
  ['ready', 'start kill back wait'],
])('reports a container as %s after: %s', async (readiness, steps) => {
  for (const step of [...steps.split(' '), 'health_status']) await happen(step);
  expect(reported).toBe(readiness);
});
