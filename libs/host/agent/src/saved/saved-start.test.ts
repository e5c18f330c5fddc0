// When an agent that reaches no manager runs from its saved state.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import type { Time } from '@skein/basics';
import { silentLogger } from '@skein/messaging';
import { SavedStart, type SavedStartOptions } from './saved-start';
import { ShareIntake } from '../share/share-intake';

beforeEach(() => void jest.useFakeTimers({ now: 0 }));
afterEach(() => void jest.useRealTimers());

const time = {
  after: (ms: number, action: () => void) => {
    const timer = setTimeout(action, ms);
    return () => clearTimeout(timer);
  },
} as Time;

/** Undefined if it never does. */
async function runsAfterMs(
  hasRebooted: boolean,
  more: Partial<SavedStartOptions>,
): Promise<number | undefined> {
  const share = { hosts: [], networks: [], endpoints: [] };
  let atMs: number | undefined;
  new SavedStart({
    saved: {
      loaded: { share, own: [], heard: [], hasRebooted, isConfirmed: !hasRebooted },
      saveAll: () => undefined,
    },
    committed: new ShareIntake(),
    waitsForManager: false,
    programmedIds: [],
    isConnected: () => false,
    run: async () => void (atMs = Date.now()),
    time,
    logger: silentLogger,
    ...more,
  }).start();
  await jest.runAllTimersAsync();
  return atMs;
}

it.each<[string, boolean, Partial<SavedStartOptions>, number | undefined]>([
  ['a restart', false, {}, 1_000],
  ['a boot', true, {}, 3_000],
  ['a boot with an answer from NATS', true, { isConnected: () => true }, 10_000],
  ['a boot with SKEIN_WAIT_FOR_MANAGER', true, { waitsForManager: true }, undefined],
  ['a restart with SKEIN_WAIT_FOR_MANAGER', false, { waitsForManager: true }, 1_000],
  ['an older agent that has attached a container', false, { programmedIds: ['e1'] }, undefined],
])('after %s', async (_, hasRebooted, more, afterMs) => {
  expect(await runsAfterMs(hasRebooted, more)).toBe(afterMs);
});
