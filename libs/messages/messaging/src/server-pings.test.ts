import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { pingServer } from './server-pings';

let stops: (() => void)[];

beforeEach(() => {
  jest.useFakeTimers();
  stops = [];
});
afterEach(() => {
  for (const stop of stops) stop();
  jest.runOnlyPendingTimers();
});

function connect(server: { isSilent: boolean; isConnected?: boolean }) {
  const seen = { pingsAtMs: [] as number[], leftAtMs: [] as number[] };
  const ping = (): Promise<unknown> => {
    seen.pingsAtMs.push(performance.now());
    return server.isSilent ? new Promise(() => undefined) : Promise.resolve();
  };
  const leave = (): void => void seen.leftAtMs.push(performance.now());
  stops.push(
    pingServer({ isConnected: () => server.isConnected ?? true, ping, leave }, systemTime),
  );
  return seen;
}

it('wakes an idle process once a second for all its connections', async () => {
  const connections = [];
  for (let made = 0; made < 3; made += 1) {
    connections.push(connect({ isSilent: false }));
    await jest.advanceTimersByTimeAsync(300);
  }
  await jest.advanceTimersByTimeAsync(60_000);
  expect(new Set(connections.flatMap(({ pingsAtMs }) => pingsAtMs)).size).toBe(60);
  expect(connections.flatMap(({ leftAtMs }) => leftAtMs)).toEqual([]);
});

it('leaves a server three seconds after the first unanswered ping', async () => {
  const { pingsAtMs, leftAtMs } = connect({ isSilent: true });
  await jest.advanceTimersByTimeAsync(4_500);
  expect(leftAtMs).toEqual([(pingsAtMs[0] ?? 0) + 3_000]);
});

it('does not disturb a connection that is being made again', async () => {
  const seen = connect({ isSilent: true, isConnected: false });
  await jest.advanceTimersByTimeAsync(10_000);
  expect(seen).toEqual({ pingsAtMs: [], leftAtMs: [] });
});
