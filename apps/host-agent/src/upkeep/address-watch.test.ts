import { expect, it } from '@jest/globals';
import { watchAddress } from './address-watch';

const list = {
  managers: [
    { id: 'h1', address: '192.0.2.1', state: 'active' as const },
    { id: 'h3', address: 'm3.example.com', state: 'active' as const },
  ],
  revision: 1,
};

it.each([
  ['a worker', 'h2', list, [1, 1, 2]],
  ['a manager', 'h1', list, [0, 0, 0]],
  ['a manager with a DNS name', 'h3', list, [1, 1, 2]],
  ['a host that was set up by hand', 'h2', undefined, [0, 0, 0]],
])(
  'counts the upkeeps of %s whose address is gone, back, and gone again',
  (_, hostId, saved, expected) => {
    let upkeeps = 0;
    const gone = [true, false, true];
    let look = (): void =>
      watchAddress({
        hostId,
        folder: { list: saved, startUpkeep: () => void (upkeeps += 1) },
        isAddressGone: () => gone.shift()!,
        save: (write) => write(),
        after: (_delayMs, work) => void (look = work),
      });
    const counts = expected.map(() => {
      look();
      return upkeeps;
    });
    expect(counts).toEqual(expected);
  },
);
