import { expect, it } from '@jest/globals';
import { hostPortsOf } from './host-ports';

const port = (hostPort: number, more = {}) => ({
  hostPort,
  containerPort: hostPort,
  protocol: 'TCP',
  ...more,
});

it('joins 10,000 consecutive ports, and keeps other targets and addresses apart', () => {
  const range = Array.from({ length: 10_000 }, (_, at) => port(10_000 + at));
  const others = [port(20_000, { containerPort: 80 }), port(9_999, { hostAddress: '127.0.0.1' })];
  expect(hostPortsOf([...others, ...range.toReversed(), port(10_000)], [])).toEqual([
    { protocol: 'tcp', port: 10_000, targetPort: 10_000, count: 10_000 },
    { protocol: 'tcp', port: 20_000, targetPort: 80 },
    { protocol: 'tcp', address: '127.0.0.1', port: 9_999, targetPort: 9_999 },
  ]);
});

it.each([
  ['8081/tcp: a service or another container has it', [port(8_081)]],
  ['only TCP and UDP', [port(80, { protocol: 'sctp' })]],
  ['the limit is 128', Array.from({ length: 129 }, (_, at) => port(1 + 2 * at))],
])('refuses with "%s"', (message, ports) => {
  const taken = [{ protocol: 'tcp', port: 8_080, targetPort: 80, count: 2 }] as const;
  expect(() => hostPortsOf(ports, taken)).toThrow(message);
});
