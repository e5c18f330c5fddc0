import { expect, it, jest } from '@jest/globals';
import { eventually, lastingProblems } from './index';

/** Lets a minute pass while `waiting` runs. */
function afterAMinute<Result>(waiting: () => Promise<Result>): Promise<Result> {
  jest.useFakeTimers();
  const outcome = waiting();
  return Promise.allSettled([outcome, jest.advanceTimersByTimeAsync(60_000)]).then(() => outcome);
}

it('returns the first result that is neither false nor an error', async () => {
  const look = jest.fn(async (): Promise<number | false> => 0);
  look.mockResolvedValueOnce(false).mockRejectedValueOnce(new Error('not yet'));
  expect(await afterAMinute(() => eventually(look))).toBe(0);
  expect(look).toHaveBeenCalledTimes(3);
});

it('fails with the last error, or with the condition', async () => {
  let looks = 0;
  const failing = () => Promise.reject(new Error(`look ${(looks += 1)}`));
  await expect(afterAMinute(() => eventually(failing, 25))).rejects.toThrow('look 4');
  await expect(eventually(failing, 25, () => true)).rejects.toThrow('look 5');
  await expect(afterAMinute(() => eventually(() => looks < 0))).rejects.toThrow('looks < 0');
});

it('reports the problems that last', async () => {
  const problems = ['a', 'b', 'c'];
  const look = async () => (problems.length > 1 ? problems.splice(0, 1) : problems);
  expect(await afterAMinute(() => lastingProblems(look))).toEqual(['c']);
});
