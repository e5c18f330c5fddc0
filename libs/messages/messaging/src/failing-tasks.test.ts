import { expect, it } from '@jest/globals';
import { FailingTasks } from './failing-tasks';
import { silentLogger } from './logger';

it.each([
  ['keeps failing', [0, 10, 20], 25, true],
  ['fails once a minute', [0, 60, 120], 200, true],
  ['has failed during a restart', [0, 2, 4, 6, 8], 9, false],
  ['has failed for many networks at once', [0, 0, 0, 20, 20], 21, false],
  ['fails now and then', [0, 100, 200], 201, false],
  ['works again', [0, 10, 20], 41, false],
])('a task that %s', (_, failedAt, askedAt, isListed) => {
  let seconds = 0;
  const tasks = new FailingTasks({ monotonicMs: () => seconds * 1_000 });
  const logger = tasks.withLogger(silentLogger);
  for (seconds of failedAt) {
    logger.failed('read flows', { fault: 'EPERM' });
    logger.warn({}, 'failed to answer one request');
  }
  seconds = askedAt;
  expect(tasks.failures()).toEqual(isListed ? [{ task: 'read flows', error: 'EPERM' }] : []);
});
