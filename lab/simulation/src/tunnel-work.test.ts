import { expect, it } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { countTunnelWork, type Work } from './tunnel-work';

const count = (hosts: number, networkSize: number) =>
  countTunnelWork({ hosts, networkSize }, systemTime);

it('joins and rotates among 1,000 hosts with work that grows only with the peers', async () => {
  const [small, few, many] = [await count(20, 10), await count(1_000, 10), await count(1_000, 100)];
  expect({ ...few, hosts: 20 }).toEqual(small);
  expect([few.join.hosts, few.rotate.hosts, few.rotate.asked]).toEqual([10, 10, 9]);
  for (const change of ['join', 'rotate'] as const) {
    for (const [kind, work] of Object.entries(few[change]) as [keyof Work, number][])
      expect(many[change][kind] / many.peers).toBeLessThanOrEqual(work / few.peers);
    expect(many[change].peerChanges).toBe(few[change].peerChanges);
    expect(many[change].writes).toBe(few[change].writes);
  }
});
