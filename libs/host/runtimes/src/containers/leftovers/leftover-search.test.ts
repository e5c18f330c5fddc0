import { expect, it } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { LeftoverSearch, type BusyRuntime } from './leftover-search';

it('releases only what is still left when its own runtime is idle', async () => {
  const runtimes: Record<string, BusyRuntime | undefined> = {
    'of a silent runtime': { untilIdle: () => Promise.reject(new Error('no answer')) },
    starting: { untilIdle: async () => delete runtimes['starting'] },
    ended: { untilIdle: async () => undefined },
    'of no runtime': undefined,
  };
  const released: string[] = [];
  const errors: unknown[] = [];
  const search = new LeftoverSearch({
    find: async () =>
      Object.entries(runtimes).map(([id, runtime]) => ({
        id,
        runtime,
        graceMs: 0,
        release: async () => released.push(id),
      })),
    attempt: (run) => run().catch((thrown: unknown) => errors.push(thrown)),
    time: systemTime,
  });
  await search.rounds.run();
  expect(released.sort()).toEqual(['ended', 'of no runtime']);
  expect(errors).toEqual([new Error('no answer')]);
});
