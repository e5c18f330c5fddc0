// HTTP requests to the Docker engine over its socket.

import { SkeinError } from '@skein/contracts';
import { refuseActivation } from '@skein/machine';
import { lanes } from '../containers/lanes';
import { SocketClient, type SocketResponse } from '../socket-client';
import { callTimeoutMs, type EngineConnection, type EngineRequest } from './engine-api';

/**
 * The engine finishes a change although its caller has gone, and the steps after it would be
 * missing.
 */
const changeTimeoutMs = 300_000;
/** The engine answers only when it has the container's lock. */
const holdTimeoutMs = 300_000;

export class EngineSocket implements EngineConnection {
  readonly #client: SocketClient;

  /** `connections`: null for as many as there are requests. */
  constructor(socketPath: string, connections: number | null = lanes) {
    this.#client = new SocketClient(socketPath, {
      connections: connections ?? Infinity,
      timeoutMs: callTimeoutMs,
      beforeConnect: () => refuseActivation(socketPath),
    });
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  async hold(path: string, signal: AbortSignal): Promise<boolean> {
    const answer = await this.#client.send({
      path,
      signal,
      isStream: true,
      headersTimeoutMs: holdTimeoutMs,
    });
    if (answer.statusCode !== 200) await answer.body.dump();
    return answer.statusCode !== 404;
  }

  async *lines(path: string, signal: AbortSignal): AsyncGenerator<string> {
    const asked = { path, signal, isStream: true, headersTimeoutMs: Infinity };
    const answer = await this.#client.send(asked);
    if (answer.statusCode !== 200) throw await this.#failureOf('GET', path, answer);
    yield* this.#client.lines(answer);
  }

  async request({ method, path, body, or404 = false, timeoutMs }: EngineRequest): Promise<unknown> {
    const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    const headersTimeoutMs = method === 'GET' ? callTimeoutMs : changeTimeoutMs;
    const answer = await this.#client.send({ method, path, body, signal, headersTimeoutMs });
    const { statusCode } = answer;
    const isMissing = statusCode === 404 && or404;
    if (statusCode >= 300 && !isMissing) throw await this.#failureOf(method, path, answer);
    const text = await this.#client.text(answer);
    return isMissing || text === '' ? null : JSON.parse(text);
  }

  async #failureOf(method: string, path: string, answer: SocketResponse): Promise<SkeinError> {
    const { statusCode: status } = answer;
    const detail = (await this.#client.text(answer)).slice(0, 500);
    const message = `the engine answered ${method} ${path} with ${status}: ${detail.trim()}`;
    return new SkeinError('unavailable', message, { facts: { status } });
  }
}
