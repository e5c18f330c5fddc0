// When `init` and `join` keep what they have set up.

import { expect, it } from '@jest/globals';
import type { HostSetup } from '@skein/install';
import { waitUntilUp } from '../commands/agent-start';
import { orUndo } from './bring-up';
import type { Steps } from './steps';

it('undoes nothing if only the time for the host to come up is over', async () => {
  const steps = {
    get out(): never {
      throw new Error('began to undo');
    },
  };
  const work = (): Promise<void> => waitUntilUp('/no/such/folder', () => undefined, 0);
  await expect(orUndo(steps as unknown as Steps, {} as HostSetup, work)).rejects.toThrow(
    'the agent does not answer',
  );
});
