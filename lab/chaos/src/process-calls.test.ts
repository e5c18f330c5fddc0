import { PassThrough } from 'node:stream';
import { describe, expect, it } from '@jest/globals';
import { answerCalls, ProcessCalls } from './process-calls';

const served = {
  double: (value: number): number => value * 2,
  bind: (): Promise<void> => Promise.reject(new Error('no such address')),
};

describe('a call to another process', () => {
  it('fails with the cause if the method throws, and the next call is answered', async () => {
    const pipes = { stdin: new PassThrough(), stdout: new PassThrough() };
    const answering = answerCalls(served, { ...pipes, exit: () => pipes.stdout.end() });
    const calls = new ProcessCalls<typeof served>(pipes);

    await expect(calls.call('bind')).rejects.toThrow('bind has failed: Error: no such address');
    expect(await calls.call('double', 21)).toBe(42);

    pipes.stdin.end();
    await answering;
    await expect(calls.call('double', 1)).rejects.toThrow('a process of the run has ended');
  });
});
