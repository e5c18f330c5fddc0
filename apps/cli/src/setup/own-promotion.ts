// The end of `skein join --manager`: asks the agent to use the right of its token, and waits until the host is a manager.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError, upkeepFiles, upkeepResultSchema } from '@skein/contracts';
import { putFile, savedList, stateDir } from '@skein/install';
import { readJson, readText } from '@skein/machine';
import { NotYet, poll, within } from '../client/poll';

const limitMs = 120_000;

export async function promoteOwnHost(hostId: string, folder = stateDir): Promise<void> {
  const resultPath = join(folder, upkeepFiles.result);
  const refusalPath = join(folder, upkeepFiles.refusal);
  const failure = (reason: string) =>
    new SkeinError('unavailable', `Host ${hostId} has joined, but is not a manager: ${reason}`, {
      hint: `Remove the cause, and run on a manager: skein host promote ${hostId}`,
    });
  rmSync(refusalPath, { force: true });
  putFile('/', { path: join(folder, upkeepFiles.wish), mode: 0o600, text: '' });
  await poll(within(limitMs, 100), () => {
    const { managers, revision } = savedList(folder);
    if (managers.some(({ id, state }) => id === hostId && state === 'active')) return;
    if (existsSync(refusalPath)) throw failure(readText(refusalPath).trim());
    const result = existsSync(resultPath)
      ? upkeepResultSchema.parse(readJson(resultPath))
      : undefined;
    if (result?.revision === revision && !result.isDone) throw failure(result.fault ?? '');
    return new NotYet(failure('timed out'));
  });
}
