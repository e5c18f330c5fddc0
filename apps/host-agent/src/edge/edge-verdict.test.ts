import { describe, expect, it } from '@jest/globals';
import { noNetwork, type ShareNetwork, type ShareService } from '@skein/contracts';
import { parsePorts } from '@skein/share';
import { edgeRefusal, type EdgeFacts } from './edge-verdict';

/** A share with one service. `backends` has the state of each host's backend. */
function shareWith(ports: string, backends: Record<string, string>): EdgeFacts['share'] {
  const service = {
    id: 'proxy',
    networkId: 'web',
    ports: parsePorts(ports),
    backends: Object.entries(backends).map(([host, state]) => ({ host, state })),
  };
  return { networks: [{ id: 'web', vni: 7 } as ShareNetwork], services: [service as ShareService] };
}

const well: EdgeFacts = {
  isShuttingDown: false,
  isDrained: false,
  isRefused: false,
  isCutOff: false,
  share: shareWith('443', { h1: 'serving', h2: 'serving' }),
  lostHosts: new Set(),
  silentHosts: new Set(),
  faults: [],
};
const failed = { code: 'program_failed', message: 'EPERM' };

describe('the edge check', () => {
  it.each<[Partial<EdgeFacts>, string]>([
    [{ isShuttingDown: true }, 'this host is shutting down'],
    [{ isDrained: true }, 'this host is drained'],
    [{ isRefused: true }, 'the cluster refuses this host'],
    [{ isCutOff: true }, 'this host is cut off from the other hosts'],
  ])('fails for the host and for each port with %j', (facts, reason) => {
    expect(edgeRefusal({ ...well, ...facts }, [])).toBe(reason);
    expect(edgeRefusal({ ...well, ...facts }, parsePorts('443'))).toBe(reason);
  });

  it.each<[string, Partial<EdgeFacts>]>([
    ['is not published', { share: { networks: [] } }],
    ['no backend of port 443/tcp serves', { share: shareWith('443', { h1: 'draining' }) }],
    ['reaches no backend', { lostHosts: new Set(['h1', 'h2']) }],
    ['reaches no backend', { lostHosts: new Set(['h1']), silentHosts: new Set(['h2']) }],
    ['blocks port 443', { faults: [{ ...failed, code: 'port_in_use', serviceId: 'proxy' }] }],
    ['failed to program', { faults: [{ ...failed, vni: 7 }] }],
    ['failed to program', { faults: [failed] }],
  ])('fails only for the port, and says "%s"', (reason, facts) => {
    expect(edgeRefusal({ ...well, ...facts }, parsePorts('443'))).toContain(reason);
    expect(edgeRefusal({ ...well, ...facts }, [])).toBeUndefined();
  });

  it.each<[string, Partial<EdgeFacts>]>([
    ['one of two backends is lost', { lostHosts: new Set(['h1']) }],
    ['another network has a fault', { faults: [{ ...failed, vni: 8 }] }],
    ['one container has a fault', { faults: [{ ...failed, endpointId: 'db' }] }],
    ['only the fast path has a fault', { faults: [{ ...failed, vni: noNetwork }] }],
  ])('passes if %s', (_title, facts) => {
    expect(edgeRefusal({ ...well, ...facts }, parsePorts('443'))).toBeUndefined();
  });

  it.each([
    ['80,443', '443,80', true],
    ['80', '80,443', false],
    ['8080:80', '80', false],
    ['53/udp', '53', false],
    ['53/udp', '53/udp', true],
    ['7000-7009', '7009', true],
    ['7000-7009', '7005-7010', false],
    ['192.0.2.1:443', '443', true],
    ['192.0.2.1:443', '192.0.2.2:443', false],
    ['0.0.0.0:443', '192.0.2.2:443', true],
    ['0.0.0.0:443', '[2001:db8::1]:443', false],
  ])('with %s published, for %s: %s', (published, asked, passes) => {
    const share = shareWith(published, { h1: 'serving' });
    expect(edgeRefusal({ ...well, share }, parsePorts(asked)) === undefined).toBe(passes);
  });
});
