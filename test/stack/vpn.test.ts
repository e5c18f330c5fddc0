// A cluster whose hosts are connected as by a VPN: with an MTU of 1280, and with routing rules.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';
import { lackingNamespaces } from '../kernel/support/run-scenario';

skipFileIf(await lackingNamespaces());

const hosts = ['h1', 'h2'];
const families = ['ipv4', 'ipv6'];
const bytes = 500_000;
let stack: Stack;
/** The addresses of each network's second container. */
const servers = new Map<string, string[]>();

const hostOf = async (id: string) => (await stack.call('GET', `/v1/hosts/${id}`)).body;
const faultsOf = async (id: string): Promise<{ code: string; message: string }[]> =>
  (await hostOf(id)).faults ?? [];
const soon = <Result>(check: () => Promise<Result>): Promise<Result> => eventually(check, 60_000);

/** Sends over TCP in both directions. No namespace may fragment a packet meanwhile. */
async function expectWholeTransfer(client: string, server: string, address: string): Promise<void> {
  const fragmented = async (): Promise<string[]> => {
    const counters = await stack.sh('ip -all netns exec nstat -as IpFragOKs Ip6FragOKs');
    return counters.match(/netns: \S+\n#kernel(\nIp6?FragOKs +\d+.*)+/g) ?? [];
  };
  const echo = `net.createServer(function (socket) { this.close(); socket.pipe(socket); }).listen(5201)`;
  const send = `(function send() { net.connect(5201, '${address}').on('error', () => setTimeout(send, 50))
    .on('end', function () { console.log(this.bytesRead); }).resume().end(Buffer.alloc(${bytes})); })()`;
  const before = await fragmented();
  const [received] = await Promise.all([
    stack.sh(`ip netns exec ${client} ${process.execPath} -e "${send}"`),
    stack.sh(`ip netns exec ${server} ${process.execPath} -e "${echo}"`),
  ]);
  expect(Number(received)).toBe(bytes);
  expect(await fragmented()).toEqual(before);
}

async function untilProbesPass(name: string): Promise<void> {
  await soon(async () => {
    const path = `/v1/explain?network=${name}&from=${name}-a&to=${name}-b`;
    const { body } = await stack.call('GET', path);
    expect(JSON.stringify(body.steps)).toContain('Host h1 reaches h2 with full-size frames');
    expect(body).toMatchObject({ ok: true });
  });
}

describeWherePossible(await lackingWireguard(), 'on a VPN', () => {
  beforeAll(async () => {
    stack = await Stack.start({ managers: 1 });
    await stack.sh(`ip -n host-h1 -batch - <<END
      link add vpn up type veth peer name far
      link set far up
      rule add priority 5270 lookup 5200
      route add 10.99.0.0/16 dev vpn table 5200
      route add 10.98.0.0/16 dev vpn table 53\nEND`);
    for (const id of hosts) {
      // A veth would pass packets of any size as long as they are not segmented.
      await stack.sh(`ip -n host-${id} link set eth0 mtu 1280 gso_max_segs 1`);
      // An agent reads its link and its routes at its start, and seldom after that.
      await stack.cluster.control.call('kill', { process: `agent-${id}` });
      await stack.cluster.control.call('start', { process: `agent-${id}` });
    }
    for (const id of hosts)
      await soon(async () => expect((await hostOf(id)).underlayMtu).toBe(1_280));
  });
  afterAll(() => stack?.stop());

  const networks = [
    ['clear', 1_230, { services: 'vip', outbound: true }],
    ['encrypted', 1_170, { encrypted: true }],
    ['least', 576, { mtu: 576 }],
    ['dual', 1_280, { families, hostAccess: true }],
    ['dual-encrypted', 1_280, { families, encrypted: true }],
  ] as const;

  it.each(networks)(
    'the network %s has an MTU of %d, passes its probes, and fragments no TCP',
    async (name, mtu, options) => {
      await stack.call('POST', '/v1/networks', { name, ...options });
      await stack.attach(name, 'h1', `${name}-a`);
      const addresses = await stack.attach(name, 'h2', `${name}-b`);
      expect(await stack.sh(`ip -n c-${name}-a link show eth0`)).toContain(`mtu ${mtu} `);
      // Until a host listens, its kernel answers each probe with an error that is fragmented.
      await untilProbesPass(name);
      const clients = [`c-${name}-a`, ...('hostAccess' in options ? ['host-h1'] : [])];
      for (const address of addresses)
        for (const client of clients) await expectWholeTransfer(client, `c-${name}-b`, address);
      servers.set(name, addresses);
    },
  );

  // These fragments come after all transfers, so that none of them is counted there.
  it.each(networks.map(([name]) => name))('the network %s carries a large ping', async (name) => {
    for (const address of servers.get(name) ?? ['missing'])
      await stack.sh(`ip netns exec c-${name}-a ping -c 1 -w 20 -s 3000 ${address}`);
  });

  it('a host reserves the prefixes of the tables that its rules use', async () => {
    const { routes } = await hostOf('h1');
    expect(routes).toContain('10.99.0.0/16');
    expect(routes).not.toContain('10.98.0.0/16');
  });

  it('a host tells how to get back the packets that a default route takes from its uplinks', async () => {
    expect(await faultsOf('h1')).toEqual([]);
    await stack.sh(`ip -n host-h1 -6 rule add priority 5270 lookup 5200
      ip -n host-h1 -6 route add default dev vpn table 5200`);
    const faults = await soon(async () => {
      const found = await faultsOf('h1');
      expect(found).toMatchObject([{ code: 'uplink_diverted' }, { code: 'uplink_diverted' }]);
      return found;
    });
    for (const { message } of faults)
      await stack.sh(
        `ip netns exec host-h1 ${advised('uplink/diverted-uplinks: ip rule', message)}`,
      );
    const [, address] = await stack.attach('dual', 'h1', 'reached');
    await stack.sh(`ip netns exec host-h1 ping -c 1 -w 20 ${address}`);
  });

  it('a probe that the kernel refuses fails no attach', async () => {
    const { vni } = (await stack.call('GET', '/v1/networks/least')).body;
    await stack.sh(
      `ip netns exec sk-h2-${vni} sh -c 'echo 1 >/proc/sys/net/ipv6/conf/probe1/disable_ipv6'`,
    );
    await soon(async () => expect(await faultsOf('h2')).toMatchObject([{ code: 'probe_failed' }]));
    const [address] = await stack.attach('least', 'h2', 'later');
    await stack.sh(`ip netns exec c-least-a ping -c 1 -w 20 ${address}`);
  });
});
