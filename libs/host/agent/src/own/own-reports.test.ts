// What becomes of a container that has started without a manager, when the registry refuses its report.

import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger, type Messenger } from '@skein/messaging';
import type { Stored } from './own-records';
import { OwnReports } from './own-reports';

/** Each pause ends at once. */
const time: Time = { ...systemTime, after: (_, then) => systemTime.after(0, then) };
const nothing = (): undefined => undefined;

async function outcomeAfter(...codes: ErrorCode[]): Promise<string[]> {
  const stored = { id: 'old', networkId: 'n1', addresses: ['10.1.0.2/24'] };
  const found = { stored, own: { ...stored, id: 'new', state: 'running' } } as Stored;
  const aheadKeys = new Set(['n1 10.1.0.2']);
  const steps: string[] = [];
  const request = async (): Promise<object> => {
    const code = codes[steps.push('sent') - 1];
    if (code !== undefined) throw new SkeinError(code, 'simulated');
    return { endpoint: { revision: 9 } };
  };
  const release = (): void => void (steps.push('released'), aheadKeys.clear());
  const at = () => (aheadKeys.size > 0 ? found : undefined);
  const reports = new OwnReports({
    hostId: 'h1',
    own: { aheadKeys, at, release, noteSent: nothing, forgetDescription: nothing, stop: nothing },
    link: { isUp: true, check: nothing },
    revision: () => 0,
    messenger: { request } as unknown as Messenger,
    onOverdue: nothing,
    time,
    logger: silentLogger,
  });
  reports.changed('n1 10.1.0.2');
  await reports.sent('n1 10.1.0.2');
  reports.stop();
  return steps;
}

it.each([
  'endpoint_name_taken',
  'precondition_failed',
  'host_not_up',
  'unknown_outcome',
  'no_space',
  'store_corrupt',
  'locked',
  'internal',
] as const)('runs on, and is reported again after %s', async (code) =>
  expect(await outcomeAfter(code)).toEqual(['sent', 'sent']),
);

it.each(['pool_exhausted', 'limit_reached'] as const)(
  'runs on if both its service and its shared name are refused with %s (P4)',
  async (code) => expect(await outcomeAfter(code, code)).toEqual(['sent', 'sent', 'sent']),
);

it('loses its addresses if its network is gone', async () => {
  expect(await outcomeAfter('network_not_found')).toEqual(['sent', 'released']);
});
