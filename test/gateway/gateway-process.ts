// The gateway in its own process. It ends with its cluster.

import { createHash } from 'node:crypto';
import { freePort } from '@skein/free-port';
import {
  type Answer,
  type Environment,
  fetchAnswer,
  jsonRequest,
  type ProcessCluster,
} from '@skein/harness';

export const tokens = { admin: 'a-secret', operator: 'o-secret', viewer: 'v-secret' } as const;
type TokenName = keyof typeof tokens;

export interface GatewayProcess {
  readonly url: string;
  fetch(path: string, options?: RequestOptions): Promise<Answer>;
}

export interface RequestOptions {
  readonly method?: string;
  readonly body?: unknown;
  /** Sent unchanged, instead of JSON. */
  readonly text?: string;
  readonly token?: TokenName | 'none' | 'wrong';
  readonly headers?: Record<string, string>;
}

export async function startGateway(
  cluster: ProcessCluster,
  environment: Environment = {},
): Promise<GatewayProcess> {
  const port = String(await freePort());
  await cluster.service('gateway', 'gateway', {
    SKEIN_HTTP_PORT: port,
    SKEIN_CHECK_REPLIES: '0',
    SKEIN_TOKENS: JSON.stringify(
      Object.entries(tokens).map(([name, token]) => ({ token: sha256(token), role: name, name })),
    ),
    ...environment,
  });
  const url = `http://127.0.0.1:${port}`;
  return { url, fetch: (path, options) => request(url + path, options) };
}

function request(url: string, options: RequestOptions = {}): Promise<Answer> {
  const { token = 'admin', method = 'GET', body, text, headers } = options;
  const secret = token === 'wrong' ? 'no-secret' : token === 'none' ? undefined : tokens[token];
  const init = jsonRequest(secret, text ?? body, headers);
  return fetchAnswer(url, { ...init, method, body: text ?? init.body });
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
