import { expect, it } from '@jest/globals';
import { quorumFindings, type ProbedManager } from './quorum-checks';

const states = {
  ready: ['ready', 'open'],
  waiting: ['open', 'open'],
  off: ['unreachable', 'unreachable'],
  stopped: ['refused', 'refused'],
  noGateway: ['refused', 'open'],
  frozen: ['open', 'silent'],
  closed: ['ready', 'unreachable'],
  rotated: ['untrusted', 'open'],
} as const;

const managersOf = (names: readonly (keyof typeof states)[]): ProbedManager[] =>
  names.map((name, at) => ({
    id: `h${at + 1}`,
    address: `192.0.2.${at + 1}`,
    gateway: states[name][0],
    nats: { port: 4_222, state: states[name][1] },
  }));

const onWorker = { hostId: 'h9', renewal: (address: string) => `renew at ${address}` };

it.each<[(keyof typeof states)[], string]>([
  [['ready', 'ready', 'ready'], ''],
  [['ready', 'ready', 'off'], 'host_off h3'],
  [['waiting', 'waiting', 'off'], 'host_off h3'],
  [['waiting', 'off', 'stopped'], 'quorum_lost h2,h3; host_off h2; host_stopped h3'],
  [['waiting', 'noGateway', 'frozen'], 'host_stopped h2; host_silent h3'],
  [['ready', 'closed', 'ready'], 'nats_port_closed h2'],
  [['off'], 'quorum_lost h1; host_off h1'],
  [['off', 'rotated', 'rotated'], 'certificate_unknown ; host_off h1'],
  [['ready', 'rotated', 'ready'], ''],
])('a worker that sees the managers %j finds: %s', (names, expected) => {
  const findings = quorumFindings(managersOf(names), onWorker);
  expect(findings.map(({ problem, hosts = [] }) => `${problem} ${hosts.join()}`).join('; ')).toBe(
    expected,
  );
});

it('a lost quorum has the remedy of each missing manager', () => {
  const [lost] = quorumFindings(managersOf(['waiting', 'off', 'stopped']), { hostId: 'h1' });
  expect(lost?.detail).toMatch(/^h2, h3 do not answer, and the cluster needs 2 of its 3 managers/);
  expect(lost?.remedy).toEqual([
    { action: 'boot', host: 'h2' },
    { action: 'run', host: 'h3', command: 'systemctl start skein.target' },
  ]);
});

it('a manager whose machine answers on another port is not started, but gets its ports', () => {
  const behind = managersOf(['off']).map((manager) => ({ ...manager, runsBehind: 8_480 }));
  expect(quorumFindings(behind, onWorker)[0]?.remedy).toEqual([
    { action: 'run', host: 'h1', command: 'skein firewall open' },
  ]);
});

it('one manager is enough with an external etcd', () => {
  const findings = quorumFindings(managersOf(['waiting', 'off', 'off']), { hasEtcd: true });
  expect(findings.map(({ problem }) => problem)).toEqual(['host_off', 'host_off']);
});
