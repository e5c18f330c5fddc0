import { describe, expect, it } from '@jest/globals';
import type { AgentFault, Share, ShareEndpoint } from '@skein/contracts';
import { endpoint, hosts, web } from '../../../dataplane/test';
import { LastAttach } from './last-attach';

const refused = { code: 'program_failed', message: 'nftables: syntax error' };
const [first, second, remote] = [endpoint(5, 'h1'), endpoint(6, 'h1'), endpoint(7, 'h2')];

describe.each(['changes', 'whole shares'])('with %s', (kind) => {
  /** Programs each list of endpoints in turn, with its faults. Returns the faults that are left. */
  function faultsAfter(...steps: [endpoints: object[], ...faults: AgentFault[]][]): AgentFault[] {
    const intake = {
      share: { hosts, networks: [web], endpoints: [] } as unknown as Share,
      endpoint: (id: string) => intake.share.endpoints.find((each) => each.id === id),
    };
    const lastAttach = new LastAttach('h1', intake);
    for (const [listed, ...faults] of steps) {
      const [earlier, endpoints] = [intake.share.endpoints, listed as ShareEndpoint[]];
      const changes = [...new Set([...earlier, ...endpoints])]
        .map((each) => ({
          before: earlier.includes(each) ? each : undefined,
          after: endpoints.includes(each) ? each : undefined,
        }))
        .filter(({ before, after }) => before !== after);
      intake.share = { ...intake.share, endpoints };
      lastAttach.follow(kind === 'changes' ? changes : null, faults);
    }
    return lastAttach.faults;
  }

  it.each([
    ['host', refused],
    ['network', { ...refused, vni: web.vni }],
    ['endpoint', { ...refused, endpointId: first.id }],
  ])('reports an attach that a fault of its %s has failed, after the rollback', (_, fault) => {
    expect(faultsAfter([[first], fault])).toEqual([]);
    expect(faultsAfter([[first], fault], [[]], [[remote]])).toEqual([
      { vni: 0, code: 'attach_failed', message: expect.stringContaining(refused.message) },
    ]);
  });

  it('goes on reporting it while older endpoints work', () => {
    const fault = { ...refused, endpointId: second.id };
    expect(faultsAfter([[first]], [[first, second], fault], [[first]])).toHaveLength(1);
  });

  it('forgets it when a later attach succeeds, or the endpoint is repaired', () => {
    expect(faultsAfter([[first], refused], [[]], [[second]], [[]])).toEqual([]);
    expect(faultsAfter([[first], refused], [[first]], [[]])).toEqual([]);
  });

  it.each([
    ['a missing sandbox', { code: 'sandbox_not_found', message: '', endpointId: first.id }],
    ['a fault of another network', { ...refused, vni: web.vni + 1 }],
  ])('does not blame the host for %s', (_, fault) => {
    expect(faultsAfter([[first], fault], [[]])).toEqual([]);
  });
});
