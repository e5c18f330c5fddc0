// What a runtime learns while it waits for its interface. The registry's answers are given.

import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { withGivenRegistry } from '../../test/given-registry';
import { noLimit } from './cluster-access';
import type { AttachRequest } from './registry-attaches';

/** Each pause ends at once. */
const time: Time = { ...systemTime, after: (_, then) => systemTime.after(0, then) };

function plugged(...replies: object[]): Promise<void> {
  const request = async () => {
    const reply = replies.shift();
    if (reply instanceof SkeinError) throw reply;
    return { faults: [], ...reply };
  };
  const { endpoints } = withGivenRegistry({ time, request });
  endpoints.cluster.connect();
  return endpoints.waitUntilPlugged({ endpointId: 'e1', network: 'web' } as AttachRequest, noLimit);
}

const faultOf = (host: string) => ({ host, code: 'program_failed', message: `refused on ${host}` });

it('fails with the kernel’s reason if this host cannot program the network', async () => {
  const reply = { behind: ['h0', 'h1'], hostFaults: [faultOf('h0'), faultOf('h1')] };
  await expect(plugged(reply)).rejects.toThrow('This host cannot join the network: refused on h1');
});

it('waits for a busy host although another host has a fault', async () => {
  const hostFaults = [faultOf('h2')];
  const replies = [['h1', 'h2'], ['h2']].map((behind) => ({ behind, hostFaults }));
  await expect(plugged(...replies)).resolves.toBeUndefined();
});

it.each(['deadline_exceeded', 'unknown_outcome', 'unavailable'])(
  'waits for this host although a request of the registry to it has ended with %s',
  async (code) => {
    const late = { behind: ['h1'], hostFaults: [{ host: 'h1', code, message: 'timed out' }] };
    await expect(plugged(late, { behind: [] })).resolves.toBeUndefined();
  },
);

it('waits while this host counts as down', async () => {
  const down = new SkeinError('host_not_up', 'Host h1 is not up');
  await expect(plugged(down, { behind: [] })).resolves.toBeUndefined();
});

it('tells the registry nothing about a saved use before the first share (P12)', async () => {
  const sent: unknown[] = [];
  const place = { id: 'e1', networkId: 'n1', addresses: ['10.1.0.2/24'], mac: '' };
  const { endpoints } = withGivenRegistry({
    time,
    request: async (_, body) => sent.push(body),
    saved: [{ ...place, state: 'stopped', stamp: { grant: 'e1', version: 2, writer: 'a' } }],
  });
  endpoints.cluster.connect();
  for (const endpointId of ['e1', 'unknown']) await endpoints.detach({ endpointId, network: 'n1' });
  const saved = { host: 'h1', endpointId: 'e1', network: 'n1' };
  await expect(endpoints.waitUntilPlugged(saved, noLimit)).rejects.toThrow('has not got its state');
  await expect(endpoints.describe(saved)).rejects.toThrow('has not got its state');
  expect(sent).toMatchObject([{ endpointId: 'unknown' }]);
});

it.each([
  ['asks again for a MAC that the store has for its own ended container', true, {}, 'fulfilled'],
  [
    'asks again for a MAC of an endpoint that leaves this host',
    false,
    { leavesHost: 'h1' },
    'fulfilled',
  ],
  ['fails if that endpoint leaves another host', false, { leavesHost: 'h2' }, 'rejected'],
  ['fails if a running container has the MAC', false, {}, 'rejected'],
])('%s', async (_, hasEnded, facts, status) => {
  const place = { id: 'e1', networkId: 'n1', addresses: ['10.1.0.2/24'], mac: '02:00:00:00:00:01' };
  const refusals = [new SkeinError('mac_taken', 'held by e1', { facts })];
  const request = async () =>
    refusals.length > 0 ? Promise.reject(refusals.pop()) : { endpoint: place };
  const { endpoints, own, committed } = withGivenRegistry({ time, request });
  const stored = { ...place, host: 'h1', name: 'db', aliases: [], isKept: hasEnded || undefined };
  committed.restore({ hosts: [], networks: [], endpoints: [stored] });
  own.follow(null);
  endpoints.cluster.connect();
  const attach = endpoints.attach({ endpointId: 'e2', network: 'n1', mac: place.mac }, noLimit);
  expect(await Promise.allSettled([attach])).toMatchObject([{ status }]);
});

it('extends the limit of a call only while the registry answers, and not without end', () => {
  let nowMs = 0;
  const clock = { ...time, monotonicMs: () => nowMs };
  const { endpoints, link } = withGivenRegistry({ time: clock, request: async () => ({}) });
  const limit = endpoints.cluster.limitWhileAnswered(9_000, 50_000);
  const leftAt = (atMs: number, isAnswered: boolean): number => {
    nowMs = atMs;
    if (isAnswered) link.answered();
    return limit.remainingMs();
  };
  expect(leftAt(8_000, true)).toBe(10_000);
  expect(leftAt(18_000, false)).toBe(0);
  expect(leftAt(45_000, true)).toBe(5_000);
  expect(leftAt(50_000, true)).toBe(0);
});

it('gives a container the address that another one of this host releases a moment later', async () => {
  const request = async (): Promise<object> => {
    if (own.running('e1') !== undefined) throw new SkeinError('address_taken', 'held by e1');
    return { endpoint: { ...place, id: 'e2', mac: '02:00:00:00:00:02' } };
  };
  const share = () => ({ networks: [], endpoints: [holder] });
  const { endpoints, own, committed } = withGivenRegistry({ time: systemTime, request, share });
  const place = { networkId: 'n1', addresses: ['10.1.0.2/24'], engine: 'docker' as const };
  const holder = { ...place, id: 'e1', mac: '02:00:00:00:00:01', host: 'h1', name: 'db' };
  committed.restore({ hosts: [], networks: [], endpoints: [{ ...holder, aliases: [] }] });
  own.follow(null);
  endpoints.cluster.connect();
  const wanted = { endpointId: 'e2', network: 'n1', engine: 'docker', addresses: ['10.1.0.2'] };
  const attach = endpoints.attach(wanted as AttachRequest, noLimit);
  await new Promise((resolve) => setImmediate(resolve));
  own.apply(own.running('e1')!, { kind: 'stop', mayReturn: false });
  expect(await attach).toMatchObject({ id: 'e2', addresses: place.addresses });
});
