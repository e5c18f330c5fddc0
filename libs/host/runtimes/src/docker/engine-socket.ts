// HTTP requests to the Docker engine over its socket.

import { SkeinError } from '@skein/contracts';
import { refuseActivation } from '@skein/machine';
import { buildConnector, Pool } from 'undici';
import { callTimeoutMs, type EngineConnection, type EngineRequest } from './engine-api';

/**
 * The engine finishes a change although its caller has gone, and the steps after it would be
 * missing.
 */
const changeTimeoutMs = 300_000;
const maxEventBytes = 1_048_576;

export class EngineSocket implements EngineConnection {
  readonly #pool: Pool;

  /** `connections`: null for as many as there are requests. */
  constructor(socketPath: string, connections: number | null = 4) {
    const open = buildConnector({ socketPath });
    const connect: typeof open = (options, opened) =>
      void refuseActivation(socketPath).then(
        () => open(options, opened),
        (refusal: Error) => opened(refusal, null),
      );
    this.#pool = new Pool('http://docker', { connect, connections });
  }

  close(): Promise<void> {
    return this.#pool.destroy();
  }

  async hold(path: string, signal: AbortSignal): Promise<boolean> {
    const { statusCode, body } = await this.#pool.request({
      method: 'GET',
      path,
      signal,
      bodyTimeout: 0,
    });
    body.on('error', () => undefined);
    if (statusCode !== 200) await body.dump();
    return statusCode !== 404;
  }

  async *lines(path: string, signal: AbortSignal): AsyncGenerator<string> {
    const { statusCode, body } = await this.#pool.request({
      method: 'GET',
      path,
      headersTimeout: 0,
      bodyTimeout: 0,
      signal,
    });
    if (statusCode !== 200) throw await failureOf('GET', path, statusCode, body);
    let rest = '';
    for await (const chunk of body) {
      rest += String(chunk);
      const lines = rest.split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > maxEventBytes)
        throw new SkeinError('internal', 'the engine sent an event that is too long');
      yield* lines;
    }
  }

  async request({ method, path, body, or404 = false, timeoutMs }: EngineRequest): Promise<unknown> {
    const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    const answer = await this.#pool.request({
      method,
      path,
      signal,
      headersTimeout: method === 'GET' ? callTimeoutMs : changeTimeoutMs,
      bodyTimeout: callTimeoutMs,
      ...(body === undefined
        ? {}
        : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    });
    const { statusCode } = answer;
    if (statusCode === 404 && or404) {
      await answer.body.dump();
      return null;
    }
    if (statusCode >= 300) throw await failureOf(method, path, statusCode, answer.body);
    const text = await answer.body.text();
    return text === '' ? null : JSON.parse(text);
  }
}

async function failureOf(
  method: string,
  path: string,
  status: number,
  body: { text(): Promise<string> },
): Promise<SkeinError> {
  const detail = (await body.text()).slice(0, 500);
  const message = `the engine answered ${method} ${path} with ${status}: ${detail.trim()}`;
  return new SkeinError('unavailable', message, { facts: { status } });
}
