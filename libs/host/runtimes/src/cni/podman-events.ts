// Finds the labels of a container while Podman waits for the plugin, so that rules know them before its first packet. Podman has locked the
// container then, and neither inspects nor lists it. But each event of a container has its labels.

import { existsSync } from 'node:fs';
import * as z from 'zod';
import { callPodman, podmanClient, podmanImages } from './podman-api';

const eventSchema = z.object({
  Actor: z.object({ Attributes: z.record(z.string(), z.string()) }),
});
/** Podman adds these to the labels. */
const added = ['image', 'name', 'podId', 'containerExitCode'];
/** The first call starts Podman's service. */
const answerMs = 3_000;

/** Undefined if Podman does not know the container, as one of another runtime. */
export async function podmanLabels(
  socketPath: string,
  containerId: string,
  maxBytes?: number,
): Promise<Record<string, string> | undefined> {
  if (!existsSync(socketPath)) return undefined;
  const client = podmanClient(socketPath, { maxBytes });
  const signal = AbortSignal.timeout(answerMs);
  const filters = JSON.stringify({ container: [containerId] });
  try {
    // Most containers have just been created, and the journal may be long.
    for (const since of ['1m', '1']) {
      const query = new URLSearchParams({ stream: 'false', since, filters });
      const text = (await callPodman(client, `events?${query}`, { signal })).trim();
      const events =
        text === '' ? [] : text.split('\n').map((line) => eventSchema.parse(JSON.parse(line)));
      const all = events.flatMap(({ Actor }) => Object.entries(Actor.Attributes));
      if (all.length === 0) continue;
      const labels = Object.fromEntries(all.filter(([key]) => !added.includes(key)));
      return await podmanImages(client).written(labels, Object.fromEntries(all)['image']);
    }
    return undefined;
  } finally {
    client.close();
  }
}
