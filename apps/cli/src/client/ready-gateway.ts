// Chooses among the gateways of a cluster, so that a command works while a manager is down.

import { outageStatuses, type SendHttp } from '@skein/gateway-client';

/** How long to wait for a gateway's `/readyz`. This is far more than the latency of any network. */
const probeMs = 3_000;

/**
 * Redirects requests for the first URL to the gateway that reports ready first. Chooses again after
 * a request gets no answer, or the status of an outage.
 */
export function sendToReady(urls: readonly [string, ...string[]], send: SendHttp): SendHttp {
  const [first] = urls;
  if (urls.length === 1) return send;
  let chosen: Promise<string> | undefined;
  return async (url, request) => {
    const gateway = await (chosen ??= choose(urls, send).then((found) => found ?? first));
    try {
      const reply = await send(gateway + url.slice(first.length), request);
      if (outageStatuses.includes(reply.status)) chosen = undefined;
      return reply;
    } catch (thrown) {
      chosen = undefined;
      throw thrown;
    }
  };
}

/** If no gateway is ready, returns one that answers, because its errors say what is wrong. */
async function choose(urls: readonly string[], send: SendHttp): Promise<string | undefined> {
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), probeMs);
  let answering: string | undefined;
  const probe = async (url: string): Promise<string> => {
    const request = { method: 'GET', headers: {}, body: undefined, signal: stop.signal };
    const reply = await send(`${url}/readyz`, request);
    await reply.text();
    answering ??= url;
    if (reply.status !== 200) throw new Error('not ready');
    return url;
  };
  const found = await Promise.any(urls.map(probe)).catch(() => answering);
  clearTimeout(timer);
  stop.abort();
  return found;
}
