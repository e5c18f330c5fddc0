// Every step that `doctor`, a warning or an error advises is followed by a test or a trial.

import { expect, it } from '@jest/globals';
import { namedSteps, sourcesBelow } from './advised-steps';
import { notAdvice, onlyReads } from './not-advice';

const named = namedSteps();
const steps = named.filter((step) => !onlyReads.test(step) && !notAdvice.includes(step));

const tests = sourcesBelow('apps', 'libs', 'lab', 'test').filter(
  ([path]) =>
    /^(lab|test)\/|\.test\./.test(path) && !/^(lab|test\/repository)\/advice\//.test(path),
);
const stepName = /(?<=')[a-z-]+\/[\w.-]+: [a-z][\w -]*(?=')/g;
const followed = new Set(tests.flatMap(([, text]) => text.match(stepName) ?? []));

it(`a test follows each of the ${steps.length} advised steps`, () => {
  expect(steps.filter((step) => !followed.has(step))).toEqual([]);
});

it('tests and the list of exceptions name only steps that the product has', () => {
  expect([...followed, ...notAdvice].filter((step) => !named.includes(step))).toEqual([]);
});
