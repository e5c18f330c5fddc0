import { describe, expect, it } from '@jest/globals';
import { pauseMs, withRetry } from './retry-policy';
import { SkeinError } from './skein-error';

const pauses = { from: 10, to: 100 };

describe('the retry policy', () => {
  it.each([
    [1, 10],
    [2, 20],
    [4, 80],
    [5, 100],
    [5_000, 100],
  ])('waits after %i failures for 50 to 100 % of %i ms', (failures, ms) => {
    expect(pauseMs(failures, pauses, () => 0)).toBe(ms / 2);
    expect(pauseMs(failures, pauses, () => 1)).toBe(ms);
  });

  /** Fails `failing` times, on a clock that advances only during pauses. */
  async function attempts(failing: number, limitMs: number): Promise<number> {
    let count = 0;
    let nowMs = 0;
    const attempt = async (): Promise<number> => {
      count += 1;
      if (count <= failing) throw new SkeinError('unavailable', `attempt ${count}`);
      return count;
    };
    return withRetry(attempt, {
      pauses,
      random: () => 1,
      mayRepeat: ({ code }) => code === 'unavailable',
      pause: async (ms) => void (nowMs += ms),
      remainingMs: () => limitMs - nowMs,
    });
  }

  it('repeats until an attempt succeeds', async () => {
    expect(await attempts(3, 1_000)).toBe(4);
  });

  it('gives up when the remaining time is shorter than the next pause', async () => {
    await expect(attempts(99, 65)).rejects.toThrow('attempt 3');
  });

  it('does not repeat after an error that must not be retried', async () => {
    const final = new SkeinError('network_not_found', 'Network not found');
    const options = { mayRepeat: () => false, pause: async () => undefined };
    const asked = withRetry(() => Promise.reject(final), { ...options, remainingMs: () => 1_000 });
    await expect(asked).rejects.toBe(final);
  });
});
