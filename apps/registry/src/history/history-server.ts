// Runs the calls of history-thread.ts, one at a time. A damaged file is replaced by an empty one: the store is the authority, and the
// history says what it lacks.

import type { MessagePort } from 'node:worker_threads';
import { SkeinError } from '@skein/errors';
import { isDamage } from '@skein/machine';
import { openHistoryFile, setAside } from './history-file';
import { HistoryStore } from './history-store';
import type { Answer, Call } from './history-thread';

export function serveHistory(port: MessagePort, path: string): void {
  let store: HistoryStore | undefined;
  let generation = 0;
  let previous = Promise.resolve();

  async function run(call: Call): Promise<Answer> {
    if (call.generation < generation) return { damage: 'the file was replaced' };
    // An earlier thread may have replaced files too.
    generation = call.generation;
    try {
      store ??= new HistoryStore(openHistoryFile(path));
      return { value: await Reflect.apply(store[call.method], store, call.args) };
    } catch (thrown) {
      // SQLite finds most damage only when it reads the page, so any call can find it.
      if (!isDamage((thrown as Error).cause ?? thrown))
        return { error: SkeinError.from(thrown).message };
      await store?.close();
      store = undefined;
      setAside(path);
      generation += 1;
      return { damage: String(thrown) };
    }
  }

  port.on('message', (call: Call) => {
    previous = previous.then(async () => {
      port.postMessage(await run(call));
      if (call.method === 'close') port.close();
    });
  });
}
