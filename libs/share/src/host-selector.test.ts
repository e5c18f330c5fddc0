import { expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { isChosen } from './host-selector';

it("a network's label chooses only hosts that have all of its terms", async () => {
  const one = fc.constantFrom;
  const labels = fc.dictionary(one('zone', 'role'), one('a', 'b', ''));
  const term = fc.tuple(one('', 'trusted:'), one('zone', 'role', ''), one(undefined, 'a', ''));
  const terms = fc.array(term, { maxLength: 2 });
  let chosen = 0;
  await fc.assert(
    fc.property(terms, one(',', ' , ', ' ', ';'), labels, labels, (all, between, own, trusted) => {
      const hosts = all
        .map(([kind, key, value]) => `${kind}${key}${value === undefined ? '' : `=${value}`}`)
        .join(between);
      if (!isChosen({ labels: { hosts } }, { labels: own, trustedLabels: trusted })) return true;
      chosen += 1;
      const typed = all.filter((each) => each.join('') !== '');
      return (
        typed.length > 0 &&
        typed.every(([kind, key, value]) => {
          const chosenLabels: Record<string, string> = kind === '' ? own : trusted;
          const found = chosenLabels[key];
          return found !== undefined && found === (value ?? found);
        })
      );
    }),
    { seed: 1, numRuns: 1_000 },
  );
  expect(chosen).toBeGreaterThan(20);
});
