// Follows docs/getting-started from its second page to the last on booted machines. Each command is
// typed as it stands there, and must end and print as the page says.
// Runs alone: five machines boot, and three of them run a manager and Docker.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lackingForHosts, quickPackage } from '@skein/application';
import { home } from '../support/skein-command';
import { skipFileIf, stopAtFirstFailure } from '../support/where-possible';
import { PathReader } from './path-reader';
import { pagesFrom, stepsOf } from './path-steps';
import { typeStep } from './type-block';

const { signal } = new AbortController();
const [lackingToBoot] = await lackingForHosts([], signal);
skipFileIf(lackingToBoot ? `needs ${lackingToBoot}` : null);
stopAtFirstFailure();

/** The first run downloads Debian. */
const bootMs = 1_800_000;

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

it.each(pagesFrom('three-managers.md'))('%s works as it is written', async (page) => {
  const steps = stepsOf(page);
  expect(steps).not.toEqual([]);
  for (const step of steps) {
    if ('path' in step) expect(await reader.save(step)).toEqual({ code: 0, said: '' });
    else await typeStep(reader, step);
  }
});
