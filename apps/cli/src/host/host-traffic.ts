// skein host traffic: overlay traffic between hosts, from two readings of the receiving kernels' counters.

import { setTimeout as delay } from 'node:timers/promises';
import type { Traffic } from '@skein/contracts';
import { formatBytes } from '@skein/cli-output';
import { ratesBetween } from '@skein/gateway-client';
import type { Session } from '../framework/session';

const defaultSeconds = 2;

export async function traffic({ api, out }: Session, { seconds }: { seconds?: number }) {
  const look = (): Promise<Traffic> => api.get('/v1/traffic');
  const forSeconds = Math.max(1, seconds ?? defaultSeconds);
  const [networks, before] = await Promise.all([api.list('/v1/networks', 'networks'), look()]);
  await out.progress(`measuring for ${forSeconds} s`, delay(forSeconds * 1_000));
  const after = await look();
  const ways = ratesBetween(before, after);
  const names = new Map(networks.map(({ id, name }) => [id, name]));
  const rows = ways.map((way) => ({
    from: way.from,
    to: way.to,
    network: names.get(way.networkId) ?? way.networkId,
    'frames/s': way.framesPerSecond.toFixed(1),
    'on the underlay': `${formatBytes(way.bytesPerSecond)}/s`,
    'total frames': way.frames,
  }));
  const { silent } = after;
  out.show({ ways, silent }, () => [
    out.tableOf(rows, 'no two hosts share a network'),
    silent.length > 0 && `no answer from ${silent.join(', ')}: traffic to these hosts is not shown`,
  ]);
}
