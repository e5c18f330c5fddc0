// Follows docs/getting-started from the first page to the last on booted machines. Each command is
// typed as it stands there, and must end and print as the page says.
// Runs alone: five machines boot, and three of them run a manager and Docker.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lackingForHosts, quickPackage } from '@skein/application';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { skipFileIf, stopAtFirstFailure } from '../support/where-possible';
import { PathReader } from './path-reader';
import { exitCodeOf, pagesFrom, showsOutput, stepsOf } from './path-steps';
import type { Machine, Typing } from './path-steps';

const { signal } = new AbortController();
const [lackingToBoot] = await lackingForHosts([], signal);
skipFileIf(lackingToBoot ? `needs ${lackingToBoot}` : null);
stopAtFirstFailure();

/** The first run downloads Debian. */
const bootMs = 1_800_000;
const fewSecondsMs = 60_000;

let folder: string | undefined;
let reader: PathReader;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-package-'));
  reader = await PathReader.open(signal);
  await reader.boot(await quickPackage(folder, { home, signal }));
}, bootMs);

afterAll(async () => {
  await reader?.close();
  if (folder !== undefined) rmSync(folder, { recursive: true });
});

async function typeBlock(machine: Machine, { commands, output }: Typing): Promise<void> {
  let printed = '';
  for (const command of commands) {
    const { text } = command;
    const { code, said } = await reader.type(machine, text);
    const wanted = exitCodeOf(command);
    if (code !== wanted)
      throw new Error(`${machine}: ${text} ends with ${code}, not ${wanted}\n${said}`);
    // A reader would stop at a warning that the page does not explain.
    if (!output.includes('warning:')) expect(said).not.toMatch(/^warning:/m);
    printed += `${said}\n`;
  }
  if (output !== '' && !showsOutput(output, printed)) expect(printed).toBe(output);
}

it.each(pagesFrom('install.md'))('%s works as it is written', async (page) => {
  const steps = stepsOf(page);
  expect(steps).not.toEqual([]);
  for (const step of steps) {
    if ('path' in step) {
      expect(await reader.save(step)).toEqual({ code: 0, said: '' });
      continue;
    }
    for (const machine of step.machines) {
      const typing = (): Promise<void> => typeBlock(machine, step);
      await (step.mayRepeat ? eventually(typing, fewSecondsMs) : typing());
    }
  }
});
