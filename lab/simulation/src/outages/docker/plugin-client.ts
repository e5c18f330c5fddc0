// The path of the engine's calls to the plugin. Skein's proxy holds a call while the agent is away,
// and exits if that lasts. The engine then retries for a while (moby, pkg/plugins/client.go).

import { elapsed } from '@skein/basics';
import type { CallHandler, Method } from '@skein/runtimes';
import type { Place } from '../../place';
import type { Random } from '../../random';

/** An error of the engine, as opposed to a bug of the simulation. */
export class EngineError extends Error {}

const proxyStaysMs = 30_000;
const proxyRetryMs = 250;
const giveUpMs = 30_000;

interface Reply {
  readonly Err?: string;
  readonly Error?: string;
  readonly PoolID?: string;
  readonly Address?: string;
  readonly InterfaceName?: { readonly SrcName: string };
}

export class PluginClient {
  private handler: CallHandler | undefined;
  private proxyEndsAtMs = 0;
  private readonly unanswered = new Set<(reply: undefined) => void>();

  constructor(
    private readonly engine: Place,
    private readonly random: Random,
  ) {}

  agentStarted(handler: CallHandler): void {
    this.handler = handler;
    this.proxyEndsAtMs = Infinity;
  }

  agentEnded(): void {
    this.handler = undefined;
    this.proxyEndsAtMs = Math.min(this.proxyEndsAtMs, this.engine.queue.nowMs + proxyStaysMs);
    for (const resolve of this.unanswered) this.engine.time.soon(() => resolve(undefined));
    this.unanswered.clear();
  }

  async call(method: Method, request: object): Promise<Reply> {
    const { queue, time } = this.engine;
    const endMs = queue.nowMs + giveUpMs;
    let body = JSON.stringify(request);
    await elapsed(time, this.random.duration(4));
    for (let pauseMs = 1_000; ; pauseMs *= 2) {
      if (queue.nowMs < this.proxyEndsAtMs) {
        const reply = await this.throughProxy(method, body);
        const error = reply?.Err ?? reply?.Error;
        if (error !== undefined) throw new EngineError(`remote: ${error}`);
        if (reply !== undefined) return reply;
        // The engine can send a body only once.
        body = '';
      }
      if (queue.nowMs + pauseMs >= endMs)
        throw new EngineError('dial unix /run/docker/plugins/skein.sock: no such file');
      await elapsed(time, pauseMs);
    }
  }

  private async throughProxy(method: Method, body: string): Promise<Reply | undefined> {
    while (this.engine.queue.nowMs < this.proxyEndsAtMs) {
      const reply = await this.send(method, body);
      if (reply !== undefined) return reply;
      await elapsed(this.engine.time, proxyRetryMs);
    }
    return undefined;
  }

  private send(method: Method, body: string): Promise<Reply | undefined> {
    const { handler, unanswered } = this;
    return new Promise((resolve) => {
      if (handler === undefined) return resolve(undefined);
      unanswered.add(resolve);
      void handler(method, body).then(
        (reply) => unanswered.delete(resolve) && resolve(reply ?? {}),
      );
    });
  }
}
