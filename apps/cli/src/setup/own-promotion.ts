// The end of `skein join --manager`: asks the agent to use the right of its token, and waits until the host is a manager.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError, upkeepFiles, upkeepResultSchema } from '@skein/contracts';
import { putFile, stateDir } from '@skein/install';
import { readJson } from '@skein/machine';
import { savedList } from '../upkeep/upkeep';

const limitMs = 120_000;
/** The agent deletes the wish just before it saves the answer. */
const answerMs = 3_000;

export async function promoteOwnHost(hostId: string): Promise<void> {
  const [wish, resultPath] = [join(stateDir, upkeepFiles.wish), join(stateDir, upkeepFiles.result)];
  const failure = (reason: string) =>
    new SkeinError('unavailable', `Host ${hostId} has joined, but is not a manager: ${reason}`, {
      facts: { hint: `Run on a manager: skein host promote ${hostId}` },
    });
  putFile('/', { path: wish, mode: 0o600, text: '' });
  const startMs = performance.now();
  for (let wishedMs = startMs; ; await delay(100)) {
    const { managers, revision } = savedList();
    const state = managers.find(({ id }) => id === hostId)?.state;
    if (state === 'active') return;
    const result = existsSync(resultPath)
      ? upkeepResultSchema.parse(readJson(resultPath))
      : undefined;
    if (result?.revision === revision && !result.isDone) throw failure(result.fault ?? '');
    const nowMs = performance.now();
    if (existsSync(wish)) wishedMs = nowMs;
    if (state === undefined && nowMs - wishedMs > answerMs)
      throw failure('the cluster has refused');
    if (nowMs - startMs > limitMs) throw failure('timed out');
  }
}
