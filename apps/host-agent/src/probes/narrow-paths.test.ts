import { expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { NarrowPaths } from './narrow-paths';

it('does not take an outage in the middle of a search for a narrow path', () => {
  let carriedBytes = 0;
  const sizes: number[] = [];
  const paths = new NarrowPaths(
    {
      link: () => ({ vtep: '192.0.2.1', underlayMtu: 1_500 }),
      onChange: () => undefined,
      logger: silentLogger,
    },
    () => [{ isTunneled: false, ask: (bytes) => sizes.push(bytes) - 1 }],
  );
  const pass = (rounds: number): void => {
    for (let round = 0; round < rounds; round += 1) {
      paths.round();
      for (const [sequence, bytes] of sizes.splice(0).entries())
        if (bytes <= carriedBytes) paths.answered('h2', sequence);
    }
  };
  paths.restore();
  paths.loses('h2', false, 1_450);
  pass(100);
  expect(paths.pathMtus).toEqual([]);
  carriedBytes = 1_250;
  pass(100);
  expect(paths.pathMtus).toEqual([{ host: 'h2', mtu: 1_300 }]);
});
