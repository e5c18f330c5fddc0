// Networks follow the underlay of their hosts while it changes: its MTU, and BIG TCP.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { setGsoMaxBytes } from '@skein/netlink';
import { eventually } from '@skein/waiting';
import { usualPlaces } from '../../apps/cli/src/doctor/agent-checks';
import { examineAll } from '../../apps/cli/src/doctor/doctor';
import { lackingBigTcp } from '../support/big-tcp';
import { apiOf } from '../support/cli-api';
import { describeWherePossible } from '../support/where-possible';

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start();
});
afterAll(() => stack?.stop());

const becomes = (read: () => Promise<unknown>, wanted: unknown): Promise<void> =>
  eventually(async () => expect(await read()).toBe(wanted), 60_000);

const hostOf = async (id: string) => (await stack.call('GET', `/v1/hosts/${id}`)).body;
const eth0Of = async (container: string): Promise<{ mtu: number; gso_max_size: number }> =>
  JSON.parse(await stack.sh(`ip -n c-${container} -j -d link show eth0`))[0];

async function findingsOf(check: string): Promise<string[]> {
  const findings = await examineAll(apiOf(stack), usualPlaces);
  return findings
    .filter((one) => one.check === check)
    .map((one) => `${one.isNote ? 'note' : one.state}: ${one.detail}`);
}

it('gives a new network the MTU of jumbo frames, until a host with a smaller underlay joins', async () => {
  for (const id of ['h1', 'h2']) {
    await stack.sh(`ip link set u-${id} mtu 9000; ip -n host-${id} link set eth0 mtu 9000`);
  }
  for (const id of ['h1', 'h2']) await becomes(async () => (await hostOf(id)).underlayMtu, 9_000);
  await stack.call('POST', '/v1/networks', { name: 'jumbo' });
  await stack.attach('jumbo', 'h1', 'a');
  const [b] = await stack.attach('jumbo', 'h2', 'b');
  await stack.sh(`ip netns exec c-a ping -c 1 -W 20 -M do -s 8922 ${b}`);
  expect((await stack.call('GET', '/v1/networks/jumbo')).body.effectiveMtu).toBe(8_950);

  const [c] = await stack.attach('jumbo', 'h3', 'c');
  expect((await eth0Of('a')).mtu).toBe(1_450);
  await stack.sh(`ip netns exec c-a ping -c 1 -W 20 -s 8922 ${c}`);
  expect(await findingsOf('network jumbo')).toEqual([
    'note: has an MTU of 1450 because of the underlay of h3; other hosts support 8950',
  ]);
});

it('reports a host that cannot carry a configured MTU', async () => {
  await stack.call('POST', '/v1/networks', { name: 'fixed', mtu: 8_950 });
  await stack.attach('fixed', 'h1', 'd');
  await stack.attach('fixed', 'h3', 'e');
  expect(await findingsOf('network fixed')).toEqual([
    expect.stringMatching(/^broken: .* the underlay of h3 supports only 1450/),
  ]);
});

describeWherePossible(lackingBigTcp(), 'BIG TCP', () => {
  const bytes = 64 * 1_024 * 1_024;

  async function tune(id: string, size: number): Promise<void> {
    const world = `/proc/${stack.cluster.record.supervisor.pid}`;
    await setGsoMaxBytes([`u-${id}`], size, `${world}/ns/net`);
    await setGsoMaxBytes(['eth0'], size, `${world}/root/run/netns/host-${id}`);
  }

  /** Sends over TCP, and checks that everything arrives. Returns how many packets above 64 KiB the receiving container got. */
  async function largePackets(from: string, to: string, address = ''): Promise<number> {
    const server = `require('net').createServer(function (socket) { this.close();
      socket.resume().on('end', () => console.log(socket.bytesRead)); }).listen(5201)`;
    const client = `(function send() { require('net').connect(5201, '${address}')
      .on('error', () => setTimeout(send, 50)).end(Buffer.alloc(${bytes})); })()`;
    const chain = 'chain in { type filter hook input priority 0; meta length > 65536 counter; }';
    await stack.sh(`ip netns exec c-${to} nft 'flush ruleset; table inet sizes { ${chain}; }'`);
    const [received] = await Promise.all([
      stack.sh(`ip netns exec c-${to} ${process.execPath} -e "${server}"`),
      stack.sh(`ip netns exec c-${from} ${process.execPath} -e "${client}"`),
    ]);
    expect(Number(received)).toBe(bytes);
    return Number(
      /packets (\d+)/.exec(await stack.sh(`ip netns exec c-${to} nft list ruleset`))?.[1],
    );
  }

  it('is used while the cards are tuned, and loses nothing with a host whose card is not', async () => {
    await stack.call('POST', '/v1/networks', { name: 'big', families: ['ipv4', 'ipv6'] });
    await stack.attach('big', 'h1', 'f');
    const [ofH2, ofH3] = [
      await stack.attach('big', 'h2', 'g'),
      await stack.attach('big', 'h3', 'h'),
    ];
    expect(await largePackets('f', 'g', ofH2[0])).toBe(0);
    expect(await findingsOf('BIG TCP')).toEqual([expect.stringContaining('off on h1, h2, h3')]);

    for (const id of ['h1', 'h2']) await tune(id, 196_608);
    for (const name of ['f', 'g'])
      await becomes(async () => (await eth0Of(name)).gso_max_size, 196_608);
    for (const address of ofH2) expect(await largePackets('f', 'g', address)).toBeGreaterThan(0);
    for (const address of ofH3) expect(await largePackets('f', 'h', address)).toBe(0);
    await becomes(async () => (await hostOf('h1')).features.includes('big-tcp'), true);

    await tune('h1', 65_536);
    await becomes(async () => (await eth0Of('f')).gso_max_size, 65_536);
    await becomes(async () => (await hostOf('h1')).features.includes('big-tcp'), false);
    expect((await hostOf('h1')).repairs).toBe(0);
  });
});
