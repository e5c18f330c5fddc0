import { expect, it } from '@jest/globals';
import { unnamed, type HostEndpoints } from '@skein/agent';
import type { Time } from '@skein/basics';
import { KnownReplicas } from './known-replicas';

const namesake = { id: 'e1', host: 'h1', networkId: 'n1', addresses: ['10.1.0.5/24'], aliases: [] };

it.each([
  ['is stopped', { name: unnamed('e1'), isKept: true }, ['h1']],
  ['is starting, and has no name yet', { name: unnamed('e1') }, ['h1']],
  ['has left its address to another container', { name: 'db' }, []],
])('knows whether a replica still exists when it %s', (_title, later, hosts) => {
  const own = { networkId: 'n1', name: 'web', isRunning: true };
  const endpoints = { containers: [own], stored: [{ ...namesake, name: 'web' }] };
  const replicas = new KnownReplicas({
    hostId: 'h2',
    endpoints: endpoints as unknown as HostEndpoints,
    file: { read: () => undefined, write: () => undefined },
    time: { after: (_ms: number, work: () => void) => work() } as unknown as Time,
  });
  replicas.shareChanged();
  own.isRunning = false;
  endpoints.stored = [{ ...namesake, ...later }];
  replicas.shareChanged();
  expect(replicas.hostsOf('web', ['n1'])).toEqual(hosts);
});
