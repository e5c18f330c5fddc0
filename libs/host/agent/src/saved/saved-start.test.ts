// When an agent that reaches no manager runs from its saved state.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import type { Time } from '@skein/basics';
import { silentLogger } from '@skein/messaging';
import { Mailbox } from '../mailbox';
import { SavedStart } from './saved-start';
import { ShareIntake } from '../share/share-intake';

beforeEach(() => void jest.useFakeTimers({ now: 0 }));
afterEach(() => void jest.useRealTimers());

const time = {
  after: (ms: number, action: () => void) => {
    const timer = setTimeout(action, ms);
    return () => clearTimeout(timer);
  },
} as Time;

interface Conditions {
  readonly waitsForManager?: boolean;
  readonly isConnected?: boolean;
}

/** Undefined if it never does. */
async function runsAfterMs(
  hasRebooted: boolean,
  { waitsForManager = false, isConnected = false }: Conditions,
): Promise<number | undefined> {
  const share = { hosts: [], networks: [], endpoints: [] };
  const state = { hostId: 'h1', bootId: 'b1', share, own: [], heard: [] };
  let atMs: number | undefined;
  new SavedStart({
    loaded: { ...state, hasRebooted, isConfirmed: !hasRebooted },
    saved: { saveAll: () => undefined },
    committed: new ShareIntake(),
    waitsForManager,
    messenger: { connected: isConnected },
    link: { goAlone: () => void (atMs = Date.now()) },
    mailbox: new Mailbox(),
    time,
    logger: silentLogger,
  }).start();
  await jest.runAllTimersAsync();
  return atMs;
}

it.each<[string, boolean, Conditions, number | undefined]>([
  ['a restart', false, {}, 1_000],
  ['a boot', true, {}, 3_000],
  ['a boot with an answer from NATS', true, { isConnected: true }, 10_000],
  ['a boot with SKEIN_WAIT_FOR_MANAGER', true, { waitsForManager: true }, undefined],
  ['a restart with SKEIN_WAIT_FOR_MANAGER', false, { waitsForManager: true }, 1_000],
])('after %s', async (_, hasRebooted, more, afterMs) => {
  expect(await runsAfterMs(hasRebooted, more)).toBe(afterMs);
});
