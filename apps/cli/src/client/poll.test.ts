import { expect, it } from '@jest/globals';
import { NotYet, poll, within } from './poll';

const hourMs = 3_600_000;

it('looks again until the state is reached, even if its result is undefined', async () => {
  const seen = [new NotYet('first'), new NotYet('second'), undefined, 'too late'];
  await expect(poll(within(hourMs, 0), () => seen.shift())).resolves.toBeUndefined();
  expect(seen).toEqual(['too late']);
});

it('throws the error of the last look when the time is over', async () => {
  let looks = 0;
  const waiting = poll(
    async () => looks < 3,
    () => new NotYet(new Error(`look ${++looks}`)),
  );
  await expect(waiting).rejects.toThrow('look 3');
});

it('looks once without any time, and does not pause afterwards', async () => {
  await expect(poll(within(0, hourMs), () => 'reached')).resolves.toBe('reached');
  await expect(poll(within(0, hourMs), () => new NotYet(new Error('late')))).rejects.toThrow(
    'late',
  );
});

it('ends at an error that a look throws', async () => {
  const waiting = poll(within(hourMs, hourMs), () => Promise.reject(new Error('refused')));
  await expect(waiting).rejects.toThrow('refused');
});
