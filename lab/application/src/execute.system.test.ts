// What a trial reports of a program that has failed.

import { describe, expect, it } from '@jest/globals';
import { execute, succeeded } from './execute';

const { signal } = new AbortController();

describe('execute', () => {
  it('says that it has killed a program at its time limit', async () => {
    const script = 'echo working >&2; exec sleep 600';
    const outcome = await execute(['sh', '-c', script], { signal, timeoutMs: 500 });
    expect(() => succeeded(outcome)).toThrow('The trial killed this command after 0.5 s.');
  });

  it('adds nothing to the error of a program that has failed by itself', async () => {
    const outcome = await execute(['sh', '-c', 'echo broken >&2; exit 3'], { signal });
    expect(outcome).toMatchObject({ code: 3, stderr: 'broken' });
  });
});
