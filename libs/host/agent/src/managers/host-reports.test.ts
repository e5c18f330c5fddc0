import { describe, expect, it } from '@jest/globals';
import type { Opinion } from '@skein/contracts';
import { limitReports, type HostReports } from './host-reports';

const idsOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `h${at}`);

function reportsOf(
  self: string,
  ids: readonly string[],
  stateOf: (host: string) => Opinion['state'] = () => 'alive',
): HostReports {
  const others = ids.filter((host) => host !== self);
  return {
    opinions: others.map((host) => ({ host, state: stateOf(host), incarnation: 1 })),
    reachability: others.map((host) => ({ host, network: 'n1', state: 'ok' })),
  };
}

describe('limitReports', () => {
  it.each([
    [1, 0, 0],
    [100, 99, 99],
    [200, 50, 50],
    [1_000, 16, 10],
    [10_000, 16, 4],
  ])('with %d hosts keeps %d opinions and %d paths', (hosts, opinions, paths) => {
    const limited = limitReports('h0', reportsOf('h0', idsOf(hosts)));
    expect([limited.opinions.length, limited.reachability.length]).toEqual([opinions, paths]);
  });

  it.each([200, 60])('lets 50 hosts report on each of 200 while %d are alive', (count) => {
    const ids = idsOf(200);
    const alive = new Set(ids.slice(0, count));
    const reporters = new Map(ids.map((id) => [id, 0]));
    for (const self of alive) {
      const all = reportsOf(self, ids, (host) => (alive.has(host) ? 'alive' : 'dead'));
      for (const { host } of limitReports(self, all).opinions) {
        reporters.set(host, (reporters.get(host) ?? 0) + 1);
      }
    }
    expect(new Set(reporters.values())).toEqual(new Set([50]));
  });

  it('keeps broken paths and blocked datagrams, wherever the host is in the ring', () => {
    const all = reportsOf('h0', idsOf(2_000));
    const path = { host: 'last', network: 'n1', state: 'none' } as const;
    const opinion = { host: 'last', state: 'alive', incarnation: 1, udpBlocked: true } as const;
    all.reachability.push(path);
    all.opinions.push(opinion);
    const { opinions, reachability } = limitReports('h0', all);
    expect([reachability[0], opinions[16]]).toEqual([path, opinion]);
  });

  it('stays within the limit of a heartbeat when all others seem dead', () => {
    const all = reportsOf('h0', idsOf(2_000), () => 'dead');
    expect(limitReports('h0', all).opinions).toHaveLength(1_024);
  });
});
