// Requests to Podman over the socket of its API.

import { ImageLabels } from '../image-labels';
import { SocketClient, type SocketRequest } from '../socket-client';

const callTimeoutMs = 10_000;

/** A rootless user controls the answers of that user's Podman, so they get `maxBytes`. */
export function podmanClient(
  socketPath: string,
  { timeoutMs = callTimeoutMs, maxBytes = Infinity } = {},
): SocketClient {
  return new SocketClient(socketPath, { timeoutMs, maxBytes });
}

type CallOptions = Pick<SocketRequest, 'method' | 'signal'> & {
  /** Return an empty text if Podman does not have the object. */
  readonly mayBeGone?: boolean;
};

/** Returns the text of the answer. Throws if Podman refuses the request. */
export async function callPodman(
  client: SocketClient,
  route: string,
  { method = 'GET', signal, mayBeGone = false }: CallOptions = {},
): Promise<string> {
  const path = `/v4.0.0/libpod/${route}`;
  const answer = await client.send({ method, path, signal });
  const { statusCode = 0 } = answer;
  const text = await client.text(answer);
  if (statusCode === 404 && mayBeGone) return '';
  if (statusCode >= 400) throw new Error(`Podman answered ${statusCode}: ${text.slice(0, 500)}`);
  return text;
}

export async function getFromPodman(client: SocketClient, route: string): Promise<unknown> {
  return JSON.parse(await callPodman(client, route));
}

export function podmanImages(client: SocketClient): ImageLabels {
  return new ImageLabels(async (image) => {
    const route = `images/${encodeURIComponent(image)}/json`;
    return JSON.parse((await callPodman(client, route, { mayBeGone: true })) || 'null') as unknown;
  });
}
