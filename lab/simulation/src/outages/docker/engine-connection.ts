// The connection of one run of the agent to the simulated engine.

import { elapsed } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { callTimeoutMs, type EngineConnection, type EngineRequest } from '@skein/runtimes';
import type { Place } from '../../place';
import type { Engine } from './engine';
import { answer } from './engine-routes';

export function connectTo(engine: Engine, agent: Place): EngineConnection {
  const { life, time } = agent;
  const delayMs = (): number => 1 + engine.options.random.next();
  const deliver = (action: () => void): void => {
    if (agent.life === life) time.after(delayMs(), action);
  };

  async function serve(request: EngineRequest): Promise<unknown> {
    await elapsed(time, delayMs());
    await engine.booted;
    if (engine.state !== 'up') throw new Error('the engine is shutting down');
    const body = await answer(engine, request);
    if (body === null && request.or404 !== true) throw new Error('not found');
    return body;
  }

  return {
    request: (request) =>
      new Promise((resolve, reject) => {
        const { method, timeoutMs = callTimeoutMs } = request;
        const cancel =
          method === 'GET' ? time.after(timeoutMs, () => reject(new Error('timeout'))) : undefined;
        void serve(request)
          .then(
            (body) => deliver(() => resolve(body)),
            (thrown: unknown) =>
              deliver(() => reject(new SkeinError('unavailable', String(thrown)))),
          )
          .then(cancel);
      }),
    async *lines() {
      await engine.booted;
      await new Promise<void>(deliver);
      const unread = [...engine.events];
      let wake = (): void => undefined;
      engine.onEvent = (line) => {
        unread.push(line);
        deliver(() => wake());
      };
      for (;;) {
        while (unread.length > 0) yield* unread.splice(0);
        await new Promise<void>((resolve) => (wake = resolve));
      }
    },
    hold: () => Promise.reject(new Error('placeholders are not simulated')),
    close: () => Promise.resolve(),
  };
}
