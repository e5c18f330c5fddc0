import { expect, it } from '@jest/globals';
import { unlessHeldUp } from './busy-machine';
import { failed } from './finding';

const findings = [
  failed('Docker', 'engine_silent.socket', { socket: 'docker.sock' }),
  failed('agent', 'agent_stopped', { maskedUnits: undefined }),
];

it('keeps a diagnosis by a timeout if it has run without a stall', async () => {
  expect(await unlessHeldUp(async () => findings)).toEqual(findings);
});

it('takes back only that diagnosis, with its remedy, after a stall', async () => {
  const stalled = async () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
    return findings;
  };
  expect(await unlessHeldUp(stalled)).toEqual([
    { check: 'Docker', state: 'unknown', detail: expect.stringContaining('too busy') },
    findings[1],
  ]);
});
