// Checks the promise P16.

import { setImmediate } from 'node:timers/promises';
import { expect, it } from '@jest/globals';
import { OwnStarts } from './own-starts';

const [a, b, c] = [{ name: 'a' }, { name: 'b' }, { name: 'c' }];

function begin(networksOfFirst: readonly (string | null | undefined)[]) {
  const starts = new OwnStarts();
  const first = Promise.withResolvers<void>();
  const begun: string[] = [];
  const run = (name: string, ids: typeof networksOfFirst, end: Promise<void>) =>
    starts.run({ name, attachments: ids.map((networkId) => ({ network: '', networkId })) }, () => {
      begun.push(name);
      return end;
    });
  run('a', networksOfFirst, first.promise).catch(() => undefined);
  void run('b', ['n1'], new Promise(() => undefined));
  return { starts, first, begun: () => setImmediate().then(() => begun) };
}

it('begins a start when the one before has an address in each of its networks', async () => {
  const { starts, begun } = begin(['n1', 'n2', null]);
  await begun();
  starts.addressed('n1', [a]);
  starts.addressed('n2', [a, c]);
  expect(await begun()).toEqual(['a']);
  starts.addressed('n2', [a]);
  expect(await begun()).toEqual(['a', 'b']);
  expect(starts.candidates('n1', [a, c, b])).toEqual([b, c]);
});

it('waits for the end of a start whose networks are not all known, also if it fails', async () => {
  const { starts, first, begun } = begin(['n1', undefined]);
  await begun();
  starts.addressed('n1', [a]);
  expect(await begun()).toEqual(['a']);
  first.reject(new Error('refused'));
  expect(await begun()).toEqual(['a', 'b']);
});
