// The tunnel on the real kernel, with real WireGuard. Prints the observations; tunnel.test.ts checks them.

import { fromOnePort } from '../support/entry-hosts';
import {
  agentOf,
  forEach,
  observe,
  peers,
  restartAgents,
  tcp,
  udp,
  vip4,
  vip6,
  type Observed,
} from '../support/services-world';
import {
  cut,
  handshakes,
  hostIds,
  newKey,
  program,
  take,
  takeClearFrames,
  world,
  type Host,
} from './tunnel-world';
import { sh } from '../support/shell';

const { one, lan } = peers;
const usual = {
  entryHosts: ['h1', 'h3'],
  outbound: true,
  services: 'vip',
  multicast: true,
  hasFloatingAddresses: true,
} as const;
/** As the registry lowers it. */
const smaller = { ...usual, mtu: 1_370 };
const ways = {
  direct4: [one, '10.1.0.5', 80],
  direct6: [one, 'fd00:1::5', 80],
  service4: [one, vip4, 80],
  service6: [one, vip6, 80],
  published4: [lan, '192.0.2.1', 8080],
  published6: [lan, 'fd99::1', 8080],
  onlyPublished4: [lan, '192.0.2.3', 8080],
  onlyPublished6: [lan, 'fd99::3', 8080],
} as const;
/** A handshake that fails is repeated only after five seconds. */
const relayFirst = ['h3', 'h1', 'h2'] as const;
/** For an answer that must not come. */
const briefMs = 200;

/** The names of the servers that answer on each way. A client on the LAN must be seen with its own address. */
function ask(protocol: typeof tcp | typeof udp = udp, bytes = 3) {
  return forEach(ways, async ([peer, address, port]) => {
    const answers = await peer.run('ask', protocol(address, port), 1, bytes);
    return Object.keys(answers)
      .join()
      .replace(/ (10\.1\.0\.2|fd00:1::2|192\.0\.2\.4|fd99::4) 80.*/, '');
  });
}

/** The ways on which a datagram or its answer was lost during the work. */
async function lostDuring(work: () => Promise<unknown>): Promise<string[]> {
  await forEach(ways, ([peer, address, port], id) => peer.run('open', id, udp(address, port)));
  await forEach(ways, ([peer], id) => peer.run('say', id));
  const talking = forEach(ways, ([peer], id) => peer.run('talk', id));
  await work();
  await Promise.all([one, lan].map((peer) => peer.run('stopTalking')));
  const answers = Object.entries(await talking);
  return answers
    .filter(([, all]) => all.length !== 1 || !all[0]?.startsWith('b '))
    .map(([way]) => way);
}

const links = (netns: string): string[] =>
  sh(`ip -n ${netns} -br link | grep -oE '^(vxlan|wg)[a-z0-9]*' | sort`).split('\n');

sh(`nsenter --net=/run/netns/b nft 'add table ip seen; add counter ip seen copies
  add chain ip seen arriving { type filter hook prerouting priority 0; }
  add rule ip seen arriving udp dport 99 counter name copies'`);

/** How often `b` gets one multicast datagram. The answer that is awaited comes after it. */
async function multicastCopies(): Promise<number> {
  await one.run('open', 'group', udp('239.1.1.1', 99));
  await one.run('send', 'group', 'hello');
  await ask();
  return take('ip seen copies', 'b');
}

async function turnOn() {
  world.options = usual;
  await program();
  const before = await ask();
  const clearBefore = takeClearFrames();
  const lost = await lostDuring(async () => {
    world.hasPeers = true;
    await program(hostIds, { ...smaller, encryptionStage: 'preparing' });
    await handshakes();
    await program(hostIds, { ...smaller, encryptionStage: 'moving' });
    world.options = { ...smaller, encrypted: true };
    await program();
  });
  takeClearFrames();
  return { before, clearBefore, lost, links: [links('sk-h1-100'), links('sk-h1-tunnel')] };
}

async function traffic() {
  // The first large datagram tells the client on the LAN the network's MTU.
  await ask(udp, 4_000);
  return {
    tcp: await ask(tcp, 4_000),
    large: await ask(udp, 4_000),
    multicast: await multicastCopies(),
    onePort: await fromOnePort(1, 3),
    clear: takeClearFrames(),
  };
}

async function rotate(host: Host, devices?: RegExp): Promise<string[]> {
  return lostDuring(async () => {
    const [old] = world.keys[host];
    world.keys[host].push(newKey(old?.slot === 0 ? 1 : 0));
    await program(relayFirst);
    await handshakes(devices);
    world.isRenewed = true;
    await program();
    await ask();
    world.keys[host].shift();
    await program();
    world.isRenewed = false;
  });
}

async function relayed() {
  const lost = await lostDuring(async () => {
    world.relay = 'ready';
    await program(relayFirst);
    await handshakes();
    world.relay = 'used';
    await program();
  });
  cut('h1', 'h2');
  const rotations = {
    end: await rotate('h1', /^wgr/),
    relay: await rotate('h3', /^wgr/),
  };
  return { lost, rotations, ...(await traffic()), relayLinks: links('sk-h3-tunnel') };
}

async function restart() {
  restartAgents();
  const whileAway = await ask();
  const changes = (await program()).flatMap((each) => each.changes);
  // Rules are written again, since nft prints them differently, and connections are checked.
  return { whileAway, changes: changes.filter((each) => !/^put (chain|translation)/.test(each)) };
}

async function damages() {
  cut();
  world.relay = 'none';
  await program();
  const inside = (netns: string, command: string) =>
    `nsenter --net=/run/netns/sk-h1-${netns} ${command}`;
  const commands = {
    device: inside('tunnel', `ip link del wg${world.keys.h1[0]?.slot}`),
    routes: inside('tunnel', 'ip route flush proto 83'),
    rules: inside('tunnel', 'nft flush ruleset'),
    vxlan: inside('100', 'ip link del vxlan1'),
    clearDevice: `ip -n h1 link add vxlan0 netns sk-h1-100 type vxlan id 100 dstport 4789`,
  };
  const repaired: Record<string, unknown> = {};
  for (const [name, command] of Object.entries(commands)) {
    sh(command);
    const { repairs } = await agentOf('h1').check();
    const again = await agentOf('h1').check();
    repaired[name] = { isCounted: repairs.length > 0, left: [...again.changes, ...again.faults] };
  }
  return { repaired, links: links('sk-h1-100'), answers: await ask(), clear: takeClearFrames() };
}

const askB = async () => Object.keys(await one.run('ask', udp('10.1.0.5'), 1, 3, briefMs)).join();

/** h1 sends as if the network were clear, to a host without any firewall. */
async function clearSender() {
  await program(['h1'], usual);
  sh('nsenter --net=/run/netns/h2 nft flush ruleset');
  await one.run('open', 'clear', udp('10.1.0.5'));
  await one.run('send', 'clear', 'in clear');
  await askB();
  const sent = takeClearFrames();
  await program(['h1']);
  await agentOf('h2').check();
  await ask();
  takeClearFrames();
  return { sent, isDelivered: (await peers.b.run('received')).includes('in clear') };
}

async function withoutKey() {
  const { h2 } = world.keys;
  world.keys.h2 = [];
  await program(['h1']);
  await one.run('send', 'group', 'hello');
  const answer = await askB();
  world.keys.h2 = h2;
  await program(['h1']);
  return { answer, clear: takeClearFrames() };
}

/** h3 stays a peer of h2, but no longer a member of the network there. */
async function stranger() {
  await program(['h2'], { ...world.options, entryHosts: ['h1'] });
  await lan.run('open', 'stranger', udp('192.0.2.3', 8080));
  await lan.run('send', 'stranger', 'from a stranger');
  await lan.run('ask', udp('192.0.2.3', 8080), 1, 3, briefMs);
  const { dropped } = await agentOf('h2').check();
  await program(['h2']);
  return {
    dropped: dropped['port'],
    isDelivered: (await peers.b.run('received')).includes('from a stranger'),
  };
}

async function largerMtu() {
  await program(hostIds, { ...world.options, mtu: 1_450 });
  return traffic();
}

async function turnOff() {
  await handshakes();
  return lostDuring(async () => {
    for (const encryptionStage of ['moving', 'preparing'] as const)
      await program(hostIds, { ...smaller, encryptionStage });
    world.options = usual;
    await program();
  });
}

/** A clear network in which h2 reaches h1 directly, and h3 only through the tunnel. */
async function mixed() {
  Object.assign(world, { indirect: ['h2 h3'], options: smaller });
  await program();
  sh(
    'nft insert rule bridge link passing ip saddr { 192.0.2.2, 192.0.2.3 } ip daddr { 192.0.2.2, 192.0.2.3 } udp dport 4789 drop',
  );
  const devices = hostIds.map((host) => links(`sk-${host}-100`));
  return { devices, ...(await traffic()), changes: (await agentOf('h2').check()).changes };
}

async function unused() {
  Object.assign(world, { indirect: [], hasPeers: false });
  await program();
  return { links: links('sk-h2-100'), namespaces: sh('ls /run/netns | grep tunnel || true') };
}

const steps = {
  turnOn,
  traffic,
  rotation: () => rotate('h2'),
  relayed,
  restart,
  damages,
  clearSender,
  withoutKey,
  stranger,
  turnOff,
  mixed,
  largerMtu,
  unused,
};
export type Observations = Observed<typeof steps>;
await observe(steps);
