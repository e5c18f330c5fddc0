// Counts the endpoints of a network in each part of a cluster. All counts must be equal.

import { join } from 'node:path';
import { openDatabase } from '@skein/machine';
import { keys, SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';

export interface Counts {
  readonly store: number;
  readonly registry: number;
  /** Addresses in the registry's history file that attached endpoints hold. */
  readonly history: number;
  readonly list: number;
  /** From the neighbor rows in all kernels: each host has one for every endpoint on another host. */
  readonly kernel: number;
}

interface Counted {
  readonly network: string;
  readonly vni: number;
  readonly placement: readonly string[];
}

export async function countEverywhere(stack: Stack, of: Counted): Promise<Counts> {
  const path = `/v1/networks/${of.network}`;
  const { id, endpoints } = (await stack.askUntilDone('GET', path)) as {
    id: string;
    endpoints: number;
  };
  const prefix = encodeURIComponent(keys.endpoints(id));
  const kv = (await stack.askUntilDone('GET', `/v1/kv?prefix=${prefix}&countOnly=true`)) as {
    count: number;
  };
  return {
    store: kv.count,
    registry: endpoints,
    history: await historyCount(stack, id),
    list: await listCount(stack, path),
    kernel: await kernelCount(stack, of),
  };
}

/** Reads all pages, like `skein endpoint list`. */
async function listCount(stack: Stack, path: string): Promise<number> {
  const ids = new Set<string>();
  for (let cursor: string | undefined = ''; cursor !== undefined;) {
    const after = cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const page = (await stack.askUntilDone('GET', `${path}/endpoints?limit=1000${after}`)) as {
      endpoints: { id: string }[];
      cursor?: string;
    };
    for (const endpoint of page.endpoints) ids.add(endpoint.id);
    cursor = page.cursor;
  }
  return ids.size;
}

/** The registry writes the file with a delay, so it is read until the count no longer changes. */
async function historyCount(stack: Stack, networkId: string): Promise<number> {
  const file = join(stack.cluster.record.dataDir, 'registry', 'registry.db');
  const database = openDatabase(file, { readOnly: true });
  try {
    const query = database.prepare(
      // A holding without a name belongs to a failed attach and is released later.
      `SELECT count(*) AS count FROM "Holding" WHERE "networkId" = ? AND "untilRevision" IS NULL
        AND "kind" = 'endpoint' AND "endpointName" IS NOT NULL`,
    );
    const read = () => (query.get(networkId) as { count: number }).count;
    for (let before = -1, now = read(); ; [before, now] = [now, read()]) {
      if (now === before) return now;
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  } finally {
    database.close();
  }
}

async function kernelCount(stack: Stack, { vni }: Counted): Promise<number> {
  const { hosts, control } = stack.cluster;
  let rows = 0;
  for (const host of hosts) {
    const argv = ['sh', '-c', 'ip -4 neigh show nud permanent | wc -l'];
    const result = await control.call('run', { netns: `sk-${host}-${vni}`, argv });
    if (result.code !== 0) throw new SkeinError('internal', result.stderr);
    rows += Number(result.stdout);
  }
  // Each endpoint has a row on every host except its own.
  return rows / (hosts.length - 1);
}
