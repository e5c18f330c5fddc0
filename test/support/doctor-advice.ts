// Lets a test of a whole cluster follow the advice of `skein doctor`.

import { expect } from '@jest/globals';
import { advised } from '@skein/advice';
import type { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { usualPlaces } from '../../apps/cli/src/doctor/agent-checks';
import { examineAll } from '../../apps/cli/src/doctor/doctor';
import { apiOf } from './cli-api';

const limitMs = 180_000;

export async function printedByDoctor(stack: Stack): Promise<string> {
  return (await examineAll(apiOf(stack), usualPlaces)).map(({ detail }) => detail).join('\n');
}

/** Waits until `doctor` advises the step, runs its command, and waits until the advice is gone. */
export async function follow(stack: Stack, step: string, values = {}): Promise<void> {
  const advice = async () => advised(step, await printedByDoctor(stack), values);
  const command = await eventually(advice, limitMs);
  expect(await stack.skein(command.replace('skein ', ''))).not.toMatch(/^error/m);
  await eventually(() => expect(advice()).rejects.toThrow('expected the advice'), limitMs);
}
