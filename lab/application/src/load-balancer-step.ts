// HAProxy in front of the published port of all hosts. Its connections to different hosts often have the same source port.

import { demand } from './checks';
import { addressOf, hostIds } from './hosts';
import type { Step } from './step';

const balancerAddress = '192.0.2.253';
const connections = 10_000;
/** With fewer, the step would show little. */
const minCollisions = 50;

/** What load-balancer.mjs prints. */
interface Report {
  readonly sent: number;
  readonly failed: Readonly<Record<string, number>>;
  readonly slowestMs: number;
  readonly collisions: number;
}

export const loadBalancer: Step = {
  name: 'load-balancer',
  title: 'short connections through HAProxy to all hosts',
  run: async ({ hosts }) => {
    const servers = hostIds.map((host) => `${addressOf(host)}:80`);
    const printed = await hosts.runBeside(
      balancerAddress,
      'load-balancer.mjs',
      String(connections),
      ...servers,
    );
    const { sent, failed, slowestMs, collisions } = JSON.parse(printed) as Report;
    const failures = Object.entries(failed).map(([reason, count]) => `${count} ${reason}`);
    demand(failures.length === 0, `of ${sent} connections, these failed: ${failures.join(', ')}`);
    demand(collisions >= minCollisions, `only ${collisions} connections shared a source port`);
    return [
      `none of ${sent} connections failed, and the slowest took ${slowestMs} ms`,
      `${collisions} had the source port of an open connection to another host`,
    ];
  },
};
