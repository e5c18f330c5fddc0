// When an agent that reaches no manager runs from its saved state.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import type { Time } from '@skein/basics';
import { silentLogger } from '@skein/messaging';
import { Mailbox } from '../mailbox';
import { withoutOutdatedUses } from '../older/saved-uses';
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
  readonly programmedIds?: readonly string[];
}

/** Undefined if it never does. */
async function runsAfterMs(
  hasRebooted: boolean,
  { waitsForManager = false, isConnected = false, programmedIds = [] }: Conditions,
): Promise<number | undefined> {
  const share = { hosts: [], networks: [], endpoints: [] };
  const state = { hostId: 'h1', bootId: 'b1', share, own: [], heard: [] };
  const ledger = new Map(programmedIds.map((id) => [id, { state: 'attached' } as const]));
  let atMs: number | undefined;
  new SavedStart({
    loaded: withoutOutdatedUses({ ...state, hasRebooted, isConfirmed: !hasRebooted }, ledger),
    saved: { saveAll: () => undefined },
    committed: new ShareIntake(),
    waitsForManager,
    nats: { connected: isConnected },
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
  ['an older agent that has attached a container', false, { programmedIds: ['e1'] }, undefined],
])('after %s', async (_, hasRebooted, more, afterMs) => {
  expect(await runsAfterMs(hasRebooted, more)).toBe(afterMs);
});
