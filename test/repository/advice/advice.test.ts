// The code of a test or a trial names every step that `doctor`, a warning or an error advises.
// This file only reads that code. Whether a step ends its fault shows when that test or trial runs.

import { expect, it } from '@jest/globals';
import { namedSteps, sourcesBelow, stringsIn } from './advised-steps';
import { notAdvice, onlyReads } from './not-advice';

const named = namedSteps();
const steps = named.filter((step) => !onlyReads.test(step) && !notAdvice.includes(step));

const tests = sourcesBelow('apps', 'libs', 'lab', 'test').filter(
  ([path]) =>
    /^(lab|test)\/|\.test\./.test(path) && !/^(lab|test\/repository)\/advice\//.test(path),
);
const stepName = String.raw`[a-z-]+/[\w.-]+: [a-z][\w -]*`;

/** Returns the strings of the code that are names of steps. */
function stepsIn(path: string, text: string): string[] {
  // Parsing every file would take seconds.
  if (!new RegExp(`'${stepName}'`).test(text)) return [];
  return stringsIn(path, text).filter((string) => new RegExp(`^${stepName}$`).test(string));
}

const inTests = new Set(tests.flatMap(([path, text]) => stepsIn(path, text)));

it(`the code of a test or a trial names each of the ${steps.length} advised steps`, () => {
  expect(steps.filter((step) => !inTests.has(step))).toEqual([]);
});

it('a step in a comment does not count', () => {
  const code =
    "// 'a/b: skein init'\nadvised('a/b: skein join', printed); /* 'a/b: skein leave' */";
  expect(stepsIn('a.test.ts', code)).toEqual(['a/b: skein join']);
});

it('tests and the list of exceptions name only steps that the product has', () => {
  expect([...inTests, ...notAdvice].filter((step) => !named.includes(step))).toEqual([]);
});
