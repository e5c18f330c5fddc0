// Measures the time from the death of the managers' leader until an attach that was sent after it is answered.

import { setTimeout as delay } from 'node:timers/promises';
import { Stack } from '@skein/harness';
import { rowsOf, type FigureRow, type Sample } from '../figure';
import { stackOptions } from '../stack/bench-stack';
import { settled, type KillsOptions } from './bench-kills';

/** A manager that has just restarted is still busy. */
const settleMs = 700;

export async function measureLeaderLoss(
  { kills, ...options }: Omit<KillsOptions, 'only'>,
  signal: AbortSignal,
): Promise<FigureRow[]> {
  const stack = await Stack.start(stackOptions({ ...options, hosts: 3 }, signal));
  try {
    const { control, hosts } = stack.cluster;
    const attach = (host: string): Promise<unknown> =>
      stack.askUntilDone('POST', '/v1/networks/bench/endpoints?wait=10000', { host });
    await stack.ask('POST', '/v1/networks', { name: 'bench', subnets: [{ cidr: '10.64.0.0/16' }] });
    for (const host of hosts) await attach(host);
    const head = { figure: 'leader-loss', title: 'leader killed to next attach' };
    const samples: Sample[] = [];
    for (let kill = 1; kill <= kills; kill += 1) {
      await settled(stack, signal);
      await delay(settleMs, null, { signal });
      const { leaderId } = (await stack.askUntilDone('GET', '/v1/cluster')) as { leaderId: string };
      const process = `consensus-${leaderId}`;
      const killedAt = performance.now();
      await control.call('kill', { process });
      await attach('h1');
      const time = performance.now() - killedAt;
      samples.push({ time });
      options.progress(`${head.title}: kill ${kill}, ${Math.round(time)} ms`);
      await control.call('start', { process });
    }
    return rowsOf(head, [{ name: 'time', unit: 'ms' }], { skein: samples, peer: [] });
  } finally {
    await stack.stop();
  }
}
