import { expect, it } from '@jest/globals';
import { labelsSchema } from '@skein/contracts';
import { portLabels } from './published-ports';

it('lists each port once, in order', () => {
  const web = { hostPort: 8080, containerPort: 80, protocol: 'TCP' };
  const dns = { hostPort: 53, containerPort: 53, protocol: 'udp' };
  expect(portLabels([web, dns, web])).toEqual({ 'skein.ports': '53:53/udp,8080:80/tcp' });
  expect(portLabels([])).toEqual({});
});

it('notes the ports that only their host can reach', () => {
  const at = (hostPort: number, hostAddress: string) => ({
    hostPort,
    hostAddress,
    containerPort: 80,
    protocol: 'tcp',
  });
  const labels = portLabels([at(81, '127.0.0.1'), at(81, '::1'), at(82, '::1'), at(82, '0.0.0.0')]);
  expect(labels['skein.local-ports']).toBe('81');
});

it('shortens a list that does not fit into a label', () => {
  const ports = Array.from({ length: 10_000 }, (_, at) => 20_000 + at);
  const labels = portLabels(
    ports.map((port) => ({ hostPort: port, containerPort: port, protocol: 'sctp' })),
  );
  expect(labelsSchema.parse(labels)['skein.ports']).toMatch(/^20000:20000\/sctp,.*,\.{3}$/);
});
