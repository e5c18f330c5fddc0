import { expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { readOptions } from './network-options';

it('reads an option that asks for a policy as that policy, or refuses it', async () => {
  const one = fc.constantFrom;
  const key = one('policy', 'Policy', 'skein.policy', ' policy', '\ufeffpolicy', 'policies');
  const value = one<unknown>(
    ...['deny', 'DENY', ' "deny" ', 'deny\r\n', 'deny,allow', 'deny all'],
    ...['', ' ', null, true, []],
  );
  const read = (await fc.sample(fc.tuple(key, value), { seed: 1, numRuns: 500 }))
    .map(([name, text]) => readOptions({ [name]: text }))
    .map((each) => ('options' in each ? each.options.policy : 'refused'));
  expect(new Set(read)).toEqual(new Set(['deny', 'refused']));
});
