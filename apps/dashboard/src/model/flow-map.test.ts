import { expect, it } from '@jest/globals';
import type { Flow } from '@skein/share';
import { flowMapOf, maxDrawnFlows } from './flow-map';

const flow = (from: string, to: string, port: number, more: Partial<Flow> = {}): Flow => ({
  from: { kind: 'service', name: from },
  to: { kind: 'service', name: to },
  protocol: 'tcp',
  port,
  verdict: 'allowed',
  count: 9,
  firstAt: 0,
  lastAt: 0,
  ...more,
});

it('draws the rare refused flow among 3,000, on top, and with boxes that do not overlap', () => {
  const many = Array.from({ length: 3_000 }, (_, at) => flow(`c${at % 31}`, `s${at % 7}`, at));
  const refused = flow('s1', 's1', 22, { verdict: 'denied', count: 1 });
  const { clients, servers, lines, height } = flowMapOf([...many, refused]);
  expect(lines).toHaveLength(maxDrawnFlows);
  expect(lines.at(-1)?.flow).toBe(refused);
  for (const boxes of [clients, servers]) {
    const edges = [0, ...boxes.flatMap((box) => [box.top, box.top + box.height]), height];
    expect(edges).toEqual(edges.toSorted((a, b) => a - b));
  }
  const { top = 0, height: size = 0 } = servers.find(({ peer }) => peer.name === 's1') ?? {};
  expect(lines.at(-1)?.toY).toBeGreaterThan(top);
  expect(lines.at(-1)?.toY).toBeLessThan(top + size);
});
