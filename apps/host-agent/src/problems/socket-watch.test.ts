import { expect, it } from '@jest/globals';
import type { Share } from '@skein/contracts';
import type { TcpState } from '@skein/netlink';
import { ownContainers } from './own-containers';
import { SocketWatch } from './socket-watch';

const everywhere = [{ address: '0.0.0.0', port: 80 }];
const loopback = [{ address: '127.0.0.1', port: 80 }];
const published = [{ protocol: 'tcp', port: 8080, targetPort: 80 }];

/** Looks at a container every five seconds, and returns the problems that are then certain. */
async function reports(looks: number, stateAt: (look: number) => Partial<TcpState>, fields = {}) {
  const web = { id: 'e1', name: 'web-1', networkId: 'n1', addresses: ['10.1.0.2/24'], ...fields };
  const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }];
  const share = {
    networks: [{ id: 'n1', name: 'shop', subnets }],
    endpoints: [{ ...web, sandbox: { netns: '/run/netns/web' } }],
  } as unknown as Share;
  const quiet = {
    listeners: [],
    awaited: [],
    retransmitted: 0,
    opened: 0,
    refused: 0,
    attempts: { begun: 0, failed: 0, resets: 0 },
  };
  let look = 0;
  const read = async (): Promise<TcpState> => ({ ...quiet, ...stateAt(look) });
  const watch = new SocketWatch({ monotonicMs: () => look * 5_000 }, read);
  const find = () => watch.problems(ownContainers(share, 'h1'), share);
  for (; look < looks; look += 1) await find();
  return (await find()).filter(({ isTentative }) => !isTentative);
}

const after = async (...given: Parameters<typeof reports>) =>
  (await reports(...given)).map(({ detail }) => detail);

it('gives a wrong port, a dead server and each published port its own subject', async () => {
  const names = async (listeners: TcpState['listeners'], fields = {}) =>
    (await reports(30, (refused) => ({ listeners, refused }), fields)).map(({ name }) => name);
  const hostPorts = [...published, { protocol: 'tcp', port: 443, targetPort: 443 }];
  expect(await names(everywhere)).toEqual(['web-1']);
  expect(await names([])).toEqual(['web-1:all']);
  expect(await names([], { hostPorts })).toEqual(['web-1:80', 'web-1:443']);
});

it.each([
  ['only on the loopback address', loopback, 'only on 127.0.0.1:80. Let it listen on 0.0.0.0'],
  [
    'only for IPv6',
    [{ address: '::', port: 80, isIpv6Only: true }],
    'only on [::]:80. Let it listen on 0.0.0.0',
  ],
  [
    'at another port',
    [{ address: '::', port: 3000 }],
    'only on [::]:3000. Publish the port at which it listens',
  ],
])('names a published container that listens %s', async (_, listeners, told) => {
  expect(await after(1, () => ({ listeners }), { hostPorts: published })).toEqual([
    `A published port leads to port 80 of web-1 on h1, which listens ${told}`,
  ]);
});

it('gives a program two minutes to start, and leaves one with a health check to that', async () => {
  expect(await after(23, () => ({}), { hostPorts: published })).toEqual([]);
  expect(await after(24, () => ({}), { hostPorts: published })).toHaveLength(1);
  expect(await after(24, () => ({}), { hostPorts: published, unready: 'starting' })).toEqual([]);
  expect(await after(24, () => ({ listeners: everywhere }), { hostPorts: published })).toEqual([]);
});

it('names a container that keeps refusing, until a minute after its last client', async () => {
  const refusing = (look: number) => ({ listeners: loopback, refused: Math.min(look, 2) });
  expect(await after(1, refusing)).toEqual([]);
  expect(await after(2, refusing)).toEqual([
    'web-1 on h1 refuses connections. It listens only on 127.0.0.1:80. Let it listen on 0.0.0.0',
  ]);
  expect(await after(14, refusing)).toEqual([]);
});

it('does not take the resets of a busy server for refusals', async () => {
  const busy = (look: number) => ({ listeners: everywhere, opened: 100 * look, refused: look });
  expect(await after(10, busy)).toEqual([]);
});

it('names a server that is awaited again, and says if a network covers its address', async () => {
  const waiting = (address: string) => ({ awaited: [{ address, port: 5432 }] });
  expect(await after(10, (look) => waiting(`192.0.2.${look}`))).toEqual([]);
  expect(await after(1, () => waiting('192.0.2.7'))).toEqual([
    'web-1 on h1 gets no answer from 192.0.2.7:5432',
  ]);
  expect(await after(1, () => waiting('10.1.0.50'))).toEqual([
    expect.stringContaining(
      'is in the subnet 10.1.0.0/24 of network shop, and no container has it',
    ),
  ]);
});

it.each([
  ['connects only to localhost', { begun: 1, failed: 1, resets: 1 }, 1],
  ['tries ::1 before 127.0.0.1', { begun: 2, failed: 1, resets: 1 }, 0],
  ['is refused by another machine', { begun: 1, failed: 1, resets: 0 }, 0],
])('a container that %s', async (_, { begun, failed, resets }, count) => {
  const stateAt = (look: number) => ({
    attempts: { begun: begun * look, failed: failed * look, resets: resets * look },
  });
  expect(await after(10, stateAt)).toEqual([]);
  expect(await after(24, stateAt)).toEqual(
    Array(count).fill(expect.stringContaining('keeps connecting to itself')),
  );
});

it('reads idle containers in turns, and one with new connections at each look', async () => {
  const endpoints = Array.from({ length: 16 }, (_, at) => {
    const sandbox = { netns: `/run/netns/c${at}` };
    return { id: `e${at}`, name: `c${at}`, networkId: 'n1', addresses: [], sandbox };
  });
  const networks = [{ id: 'n1', name: 'shop', subnets: [] }];
  const share = { networks, endpoints } as unknown as Share;
  let look = 0;
  let reads: string[] = [];
  const read = async (netns: string): Promise<TcpState> => {
    reads.push(netns);
    const counts = { retransmitted: 0, opened: netns.endsWith('c0') ? look : 0, refused: 0 };
    return { listeners: [], awaited: [], ...counts, attempts: { begun: 0, failed: 0, resets: 0 } };
  };
  const watch = new SocketWatch({ monotonicMs: () => look * 5_000 }, read);
  for (; look < 33; look += 1) {
    if (look === 30) reads = [];
    await watch.problems(ownContainers(share, 'h1'), share);
  }
  expect(reads.filter((netns) => netns.endsWith('c0'))).toHaveLength(3);
  expect([reads.length, new Set(reads).size]).toEqual([18, 16]);
});
