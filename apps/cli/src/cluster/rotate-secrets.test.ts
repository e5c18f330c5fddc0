// For which managers a rotation reports success.

import { expect, it } from '@jest/globals';
import type { ManagerView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { updateManagers } from './rotate-secrets';

it.each([
  ['has loaded the token', {}, /^h1 h2 h3: success$/],
  ['has kept the old token', {}, /^h1 h3: .*\n {2}h2: it has not loaded the new token$/],
  ['fails to restart', {}, /^h1 h3: .*\n {2}h2: restart failed$/],
  ['is down', { isUp: false }, /^h1 h3: .*\n {2}h2: it is down$/],
  ['is leaving', { state: 'leaving' }, /^h1 h3: .*\n {2}h2: it is being demoted$/],
])('the second of three managers %s', async (trouble, more, expected) => {
  const managers = ['h1', 'h2', 'h3'].map(
    (id) => ({ id, state: 'active', isUp: true, ...(id === 'h2' && more) }) as ManagerView,
  );
  const updated: string[] = [];
  const steps = { done: (text: string) => void updated.push(text.replace('Updated ', '')) };
  const outcome = await updateManagers(managers, steps, {
    async update(id) {
      if (id === 'h2' && trouble === 'fails to restart')
        throw new SkeinError('unavailable', 'restart failed');
    },
    async useNewToken({ id }) {
      if (id === 'h2' && trouble === 'has kept the old token')
        throw new SkeinError('unauthenticated', 'Unknown token');
    },
  }).then(
    () => 'success',
    ({ message }: Error) => message,
  );
  expect(`${updated.join(' ')}: ${outcome}`).toMatch(expected);
});
