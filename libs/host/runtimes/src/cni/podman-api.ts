// Requests to Podman over the socket of its API.

import { Client, type Dispatcher } from 'undici';
import { ImageLabels } from '../image-labels';

const callTimeoutMs = 10_000;

/** A rootless user controls the answers of that user's Podman, so they get `maxBytes`. */
export function podmanClient(
  socketPath: string,
  { timeoutMs = callTimeoutMs, maxBytes = -1 } = {},
): Client {
  const timeouts = { headersTimeout: timeoutMs, bodyTimeout: timeoutMs };
  return new Client('http://podman', { socketPath, ...timeouts, maxResponseSize: maxBytes });
}

type CallOptions = Partial<Pick<Dispatcher.RequestOptions, 'method' | 'signal'>> & {
  /** Return an empty text if Podman does not have the object. */
  readonly mayBeGone?: boolean;
};

/** Returns the text of the answer. Throws if Podman refuses the request. */
export async function callPodman(
  client: Client,
  route: string,
  { method = 'GET', signal, mayBeGone = false }: CallOptions = {},
): Promise<string> {
  const path = `/v4.0.0/libpod/${route}`;
  const { statusCode, body } = await client.request({ method, path, signal });
  const text = await body.text();
  if (statusCode === 404 && mayBeGone) return '';
  if (statusCode >= 400) throw new Error(`Podman answered ${statusCode}: ${text.slice(0, 500)}`);
  return text;
}

export async function getFromPodman(client: Client, route: string): Promise<unknown> {
  return JSON.parse(await callPodman(client, route));
}

export function podmanImages(client: Client): ImageLabels {
  return new ImageLabels(async (image) => {
    const route = `images/${encodeURIComponent(image)}/json`;
    return JSON.parse((await callPodman(client, route, { mayBeGone: true })) || 'null') as unknown;
  });
}
