// The fast path with real connections, beside an operator and other programs, in the world of
// services. Prints the observations; operation.test.ts checks them.

import { createHash, randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { cachedAfterMs } from '@skein/contracts';
import { vethName } from '@skein/dataplane';
import { inNamespace, loadLibc, tcpSocketIn } from '@skein/netlink';
import { bindSocketsWith, closeSockets } from '@skein/resolver';
import { parseRule } from '@skein/share';
import { eventually } from '@skein/waiting';
import * as world from '../support/services-world';
import { agentOf, peers, program, service, tcp, vip4, vip6 } from '../support/services-world';
import { sh } from '../support/shell';

const libc = await loadLibc();
const { one } = peers;
const options = { services: 'vip', outbound: true, fastPath: true } as const;
const app = service({ b: 'serving' });
const addressOfB = '10.1.0.5';

const inside = (netns: string, script: string): string =>
  sh(`nsenter --net=/run/netns/${netns} sh -ec '${script}'`);
const filteredDevices = (netns: string): string[] =>
  [...inside(netns, 'tc qdisc show').matchAll(/clsact \S+ dev (\S+)/g)]
    .map(([, name = '']) => name)
    .sort();

/** Without these offloads, the kernel cuts packets up and computes their checksums. */
function segmenting(device: string, isByKernel: boolean): string {
  const state = isByKernel ? 'off' : 'on';
  return `ethtool -K ${device} tx ${state} tso ${state} >/dev/null`;
}

async function cardBytes(host: string): Promise<number> {
  const counts = await agentOf(host).fastCounts();
  return counts.reduce((sum, { vtep, bytes }) => sum + (vtep === undefined ? 0 : bytes), 0);
}

/** Repeats the step until both hosts have taken packets straight from their cards. */
async function untilCounted<T>(step: () => Promise<T>): Promise<T> {
  const before = [await cardBytes('h1'), await cardBytes('h2')];
  return eventually(async () => {
    const answer = await step();
    if ((await cardBytes('h1')) === before[0] || (await cardBytes('h2')) === before[1])
      throw new Error('the connection is not cached');
    return answer;
  });
}

const untilCached = (id: string): Promise<string> => untilCounted(() => one.run('say', id));

async function cachedConnection(id: string, address = addressOfB): Promise<void> {
  await one.run('open', id, tcp(address));
  await untilCached(id);
}

const block = randomBytes(1 << 20);
const blocks = 64;
let lastPort = 9_000;

/** Sends from `one` to a server in a namespace. Tells whether all has arrived, and how. */
async function copy(address: string, netns = 'b') {
  const port = (lastPort += 1);
  const addresses = [address.includes(':') ? '::' : '0.0.0.0'];
  const place = { netns: `/run/netns/${netns}`, addresses, port, hasStreams: true };
  const bound = bindSocketsWith(libc, place);
  const before = await cardBytes('h2');
  const client = (await tcpSocketIn('/run/netns/one', address, {})) as Socket;
  const accepting = once(bound.streams[0] as NodeJS.EventEmitter, 'connection');
  const [sent, received] = [createHash('md5'), createHash('md5')];
  client.connect(port, address);
  for (let count = 0; count < blocks; count += 1) client.write((sent.update(block), block));
  client.end();
  const [server] = (await accepting) as [Socket];
  for await (const chunk of server) received.update(chunk as Buffer);
  client.destroy();
  closeSockets(bound);
  const isMostlyFast = (await cardBytes('h2')) - before > (blocks * block.length) / 2;
  const isUnchanged = sent.digest('hex') === received.digest('hex');
  const checksumErrors = Number(inside(netns, 'nstat -asz TcpInCsumErrors').split(/\s+/)[2]);
  return { isUnchanged, isMostlyFast, checksumErrors };
}

function trackedConnection(port: number): { state: string; seconds: number } {
  const line = inside('sk-h1-100', `grep -w "sport=${port}" /proc/net/nf_conntrack`);
  const [, , , , seconds, state = ''] = line.split(/\s+/);
  return { state, seconds: Number(seconds) };
}

const passingOn = (to: string): string =>
  `nft "flush ruleset; table ip nat {
    chain pre { type nat hook prerouting priority -100; tcp dport 9000-9999 dnat to ${to}; }
    chain post { type nat hook postrouting priority 100; masquerade; }; }"`;

/**
 * Counts for each host the packets of a short connection that it sends through its VXLAN device.
 */
async function ordinaryPackets(address: string) {
  const connections = 200;
  const sent = (host: string): number =>
    Number(inside(`sk-${host}-100`, 'grep vxlan0 /proc/net/dev').trim().split(/\s+/)[10]);
  const before = { client: sent('h1'), server: sent('h2') };
  const answers = await one.run('ask', tcp(address), connections);
  return {
    answers,
    client: (sent('h1') - before.client) / connections,
    server: (sent('h2') - before.server) / connections,
  };
}

/** Gives these hosts a policy, with or without a rule that lets everybody call 80 and 82. */
async function programRule(hosts: string[], policy: world.Options, hasRule = true): Promise<void> {
  const rule = parseRule({ from: 'any', to: 'any', ports: ['80', '82'] });
  const rules = hasRule ? [{ ...rule, name: 'http', id: 'web/http', networkId: 'web' }] : [];
  for (const host of hosts) {
    const share = world.shareOf(host, { ...options, ...policy }, [app]);
    const { faults } = await agentOf(host).program({ ...share, rules });
    if (faults.length > 0) throw new Error(faults.join('\n'));
  }
}

const steps = {
  async transfers() {
    await program(options, app);
    const offloaded = { ipv4: await copy(vip4), ipv6: await copy(vip6) };
    inside('h1', segmenting('eth0', true));
    const segmented = { ipv4: await copy(vip4), ipv6: await copy(vip6) };
    inside('h1', segmenting('eth0', false));
    return { offloaded, segmented };
  },

  /**
   * `c` passes a port on to the LAN. The card of its host takes large packets only without the
   * marks of a tunnel, so their size there tells whether they have kept those.
   */
  async tunnelMarks() {
    const offload = (state: string): string =>
      `ethtool -K eth0 tx-udp_tnl-segmentation ${state} tx-udp_tnl-csum-segmentation ${state}`;
    const sent = (): number[] =>
      inside('h2', 'grep eth0 /proc/net/dev').trim().split(/\s+/).slice(9, 11).map(Number);
    inside('h2', offload('off'));
    inside('c', `sysctl -qw net.ipv4.ip_forward=1; ${passingOn('192.0.2.4')}`);
    const [bytesBefore = 0, packetsBefore = 0] = sent();
    const { isUnchanged } = await copy('10.1.0.6', 'lan');
    const [bytes = 0, packets = 0] = sent();
    inside('h2', offload('on'));
    // An older kernel keeps large packets from the cache until the next change.
    await program(options);
    await program(options, app);
    return { isUnchanged, packetBytes: (bytes - bytesBefore) / (packets - packetsBefore) };
  },

  /** A card that merges segments into a list leaves the checksum of the first one in the packet. */
  async mergedSegments() {
    sh('ethtool -K u2 tx off');
    inside('h2', 'ethtool -K eth0 gro on rx-gro-list on');
    return { ipv4: await copy(vip4), ipv6: await copy(vip6) };
  },

  /** `c` passes a port on: behind a device that segments, and back into the network. */
  async routingContainer() {
    sh(`ip netns add behind
      ip -n c link add out up type veth peer name eth0 netns behind
      ip -n c addr add 172.31.0.1/24 dev out
      ip -n behind addr add 172.31.0.2/24 dev eth0; ip -n behind link set eth0 up`);
    inside('c', segmenting('out', true));
    inside('c', `sysctl -qw net.ipv4.ip_forward=1; ${passingOn('172.31.0.2')}`);
    const behind = await copy('10.1.0.6', 'behind');
    inside('c', passingOn('10.1.0.4'));
    inside('h2', segmenting('eth0', true));
    return { behind, back: await copy('10.1.0.6', 'a') };
  },

  async tracking() {
    const talk = async (id: string, fromPort: number): Promise<void> => {
      await one.run('open', id, { ...tcp(vip4), fromPort });
      // Without a pause, the last packet that is tracked has data that is not acknowledged yet.
      const talking = one.run('talk', id);
      await untilCounted(async () => undefined);
      await one.run('stopTalking');
      await talking;
    };
    await talk('idle', 21_001);
    await talk('closing', 21_002);
    await one.run('end', 'closing');
    await eventually(() => {
      if (trackedConnection(21_002).state !== 'CLOSE_WAIT') throw new Error('not half closed');
    });
    return { idle: trackedConnection(21_001), halfClosed: trackedConnection(21_002) };
  },

  async shortConnections() {
    await program(options);
    const untracked = await ordinaryPackets(addressOfB);
    await program(options, app);
    const tracked = await ordinaryPackets(addressOfB);
    await programRule(['h1', 'h2'], { policy: 'deny' });
    return { untracked, tracked, denying: await ordinaryPackets(vip4) };
  },

  /** Only the server's host learns that the rule is gone. It has never tracked the connection. */
  async deletedRule() {
    let fromPort = 40_000;
    await eventually(async () => {
      await one.run('ask', tcp(vip4), 5);
      await one.run('open', 'untracked', { ...tcp(vip4), fromPort: (fromPort += 1) });
      await one.run('say', 'untracked');
      inside('sk-h2-100', `! grep -w sport=${fromPort} /proc/net/nf_conntrack`);
    });
    await programRule(['h2'], { policy: 'deny' }, false);
    const open = (): string => inside('b', `ss -Ht state established dport = ${fromPort}`);
    await eventually(() => {
      if (open() !== '') throw new Error('the server still has the connection');
    });
    return one.run('ask', tcp(vip4), 1);
  },

  /** Only the server's host has the policy, so that the client's host hides no fault of it. */
  async strayCalls() {
    const { b } = peers;
    await programRule(['h1'], {});
    await programRule(['h2'], { policy: 'deny' });
    // A port like a client's, but above those that earlier connections may still hold.
    await Promise.all([b.run('listen', 82), one.run('listen', 62_000)]);
    const allowed = await one.run('ask', tcp(addressOfB, 82), 20);
    await b.run('stopListening', 82);
    return {
      allowed,
      callBack: await b.run('ask', { ...tcp('10.1.0.2', 62_000), fromPort: 82 }),
      otherPort: await one.run('ask', tcp(addressOfB, 81)),
    };
  },

  /** `c` has no old connections, whose ports would make a client repeat its SYN. */
  async countedFlows() {
    const toC = tcp('10.1.0.6');
    const counted: Record<string, number> = {};
    const ways = { flows: { policy: 'deny', flows: true }, audit: { policy: 'audit' } } as const;
    for (const [name, counting] of Object.entries(ways)) {
      await programRule(['h1', 'h2'], { policy: 'deny' });
      await one.run('ask', toC, 20);
      await programRule(['h1', 'h2'], counting);
      await one.run('ask', toC, 50);
      const flows = inside(
        'sk-h2-100',
        'nft list set inet skein-policy sk-flows-allowed-ipv4-ports',
      );
      counted[name] = Number(/packets (\d+)/.exec(flows)?.[1]);
    }
    await program(options, app);
    return counted;
  },

  async operatorRule() {
    await cachedConnection('ruled');
    inside(
      'h2',
      `nft "table inet own { chain in { type filter hook input priority -50; udp dport 4789 counter drop; }; }"`,
    );
    const talking = one.run('talk', 'ruled');
    await eventually(() => inside('h2', 'nft list table inet own | grep "packets [1-9]"'));
    await one.run('stopTalking');
    inside('h2', 'nft delete table inet own');
    return talking;
  },

  /** Five times as many flows as the cache has slots. */
  async flood() {
    await cachedConnection('flooded');
    const talking = one.run('talk', 'flooded');
    const socket = inNamespace(libc, '/run/netns/a', () => createSocket('udp4').bind(0));
    for (let flow = 0; flow < 80_000; flow += 1) {
      const to = [1_024 + (flow >> 1), flow % 2 === 0 ? '10.1.0.3' : '10.1.0.6'] as const;
      await new Promise((sent) => socket.send('.', ...to, sent));
    }
    socket.close();
    await one.run('stopTalking');
    return talking;
  },

  async deletedFilters() {
    const outcomes = [];
    const damages = [
      ['h1', 'skup100'],
      ['sk-h1-100', 'up0'],
      ['sk-h1-100', vethName('one')],
    ] as const;
    for (const [netns, device] of damages) {
      await cachedConnection(device);
      inside(netns, `tc qdisc del dev ${device} clsact`);
      const answers = new Set<string>();
      for (let count = 0; count < 5; count += 1)
        answers.add(await delay(cachedAfterMs).then(() => one.run('say', device)));
      const { repairs } = await agentOf('h1').check();
      outcomes.push({ answers: [...answers], repairs, after: await untilCached(device) });
    }
    return outcomes;
  },

  /** Another program puts a qdisc on a device, and later takes it away. */
  async otherQdiscs() {
    const outcomes = [];
    const limit = 'root tbf rate 1gbit burst 64k latency 50ms';
    const qdiscs = [
      ['sk-h1-100', 'vxlan0', limit],
      ['sk-h1-100', vethName('one'), limit],
      ['h1', 'skup100', 'clsact'],
    ] as const;
    for (const [netns, device, qdisc] of qdiscs) {
      const id = `beside ${device}`;
      await cachedConnection(id);
      if (qdisc === 'clsact') inside(netns, `tc qdisc del dev ${device} clsact`);
      inside(netns, `tc qdisc add dev ${device} ${qdisc}`);
      await agentOf('h1').check();
      const { changes } = await agentOf('h1').check();
      const hasCache = inside(netns, `tc qdisc show dev ${device}`).includes('ingress_block');
      const beside = await one.run('say', id);
      inside(netns, `tc qdisc del dev ${device} ${qdisc}`);
      await agentOf('h1').check();
      outcomes.push({ changes, hasCache, beside, after: await untilCached(id) });
    }
    return outcomes;
  },

  async restart() {
    await cachedConnection('kept', vip4);
    world.restartAgents();
    // A filter of the dead agent that still ran would hide most packets from this counter.
    inside(
      'sk-h1-100',
      `nft "table inet own { chain seen { type filter hook forward priority -50; counter; }; }"`,
    );
    await eventually(async () => {
      inside('sk-h1-100', 'nft flush chain inet own seen; nft add rule inet own seen counter');
      for (let count = 0; count < 20; count += 1) await delay(2).then(() => one.run('say', 'kept'));
      inside('sk-h1-100', 'nft list table inet own | grep -E "packets ([4-9][0-9]|[0-9]{3})"');
    });
    await program(options, app);
    return { answer: await untilCached('kept'), changes: (await agentOf('h1').check()).changes };
  },

  async turnedOff() {
    const port = vethName('a');
    inside('sk-h1-100', `tc qdisc del dev ${port} clsact; tc qdisc add dev ${port} clsact`);
    const { changes } = await agentOf('h1').check();
    const devices = (): string[] => [...filteredDevices('sk-h1-100'), ...filteredDevices('h1')];
    const on = devices();
    const talking = one.run('talk', 'kept');
    await program({ ...options, fastPath: false }, app);
    const off = devices();
    await program(options, app);
    const again = devices();
    await one.run('stopTalking');
    const answers = await talking;
    // An agent that has never loaded the programs finds the filters too.
    world.restartAgents();
    await program({ ...options, fastPath: false }, app);
    return { port, changes, on, off, again, answers, left: devices() };
  },
};

export type Observations = world.Observed<typeof steps>;
await world.observe(steps);
