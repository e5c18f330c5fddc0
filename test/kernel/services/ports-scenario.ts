// Published ports on the real kernel. Prints the observations; ports.test.ts checks them.

import type { OverlayService } from '@skein/dataplane';
import { afterMove, clientsOf, fromOnePort, newClientPort, openFrom } from '../support/entry-hosts';
import {
  agentOf,
  agents,
  forEach,
  observe,
  peers,
  program,
  restartAgents,
  service,
  silence,
  tcp,
  tryToProgram,
  udp,
  type Observed,
  type Options,
} from '../support/services-world';
import { sh } from '../support/shell';

const { lan, h1, one, two } = peers;
const options = { entryHosts: ['h1', 'h3'], outbound: true };
const both = (port: number, targetPort: number, more = {}) =>
  (['tcp', 'udp'] as const).map((protocol) => ({ protocol, port, targetPort, ...more }));
const ports: NonNullable<OverlayService['ports']> = [
  ...both(8080, 80),
  ...both(9000, 80, { count: 2 }),
  ...both(7000, 80, { address: '127.0.0.1' }),
  ...both(7000, 81, { address: '192.0.2.11' }),
];
const published = (states: Parameters<typeof service>[0], more = ports) =>
  service(states, { addresses: [], ports: more });
const waysTo = (host: number, port = 8080) => ({
  tcp4: tcp(`192.0.2.${host}`, port),
  tcp6: tcp(`fd99::${host}`, port),
  udp4: udp(`192.0.2.${host}`, port),
  udp6: udp(`fd99::${host}`, port),
});
const ask = (host: number, times = 1, peer = lan) =>
  forEach(waysTo(host), (to) => peer.run('ask', to, times));
const say = () => forEach(waysTo(3), (_, id) => lan.run('say', id));
const open = () => forEach(waysTo(3), (to, id) => lan.run('open', id, to)).then(say);
/** For an answer that must not come. */
const briefMs = 300;

/** The hosts track connections already, so flows that begin now are tracked without a translation. */
async function earlyFlows() {
  await program(options, published({ b: 'serving' }, both(6000, 80)));
  const before = await open();
  await program(options, published({ b: 'serving' }));
  const flows = await forEach({ udp4: null, udp6: null }, (_, id) => lan.run('say', id));
  return { before, flows };
}

async function forwarding() {
  await program(options, published({ a: 'serving', b: 'serving' }));
  const [withEndpoints, withoutEndpoints] = [await ask(1, 40), await ask(3, 40)];
  await program(
    { ...options, services: 'vip' },
    service({ a: 'serving', b: 'serving' }, { ports }),
  );
  const withAddresses = await ask(1, 40);
  await program(options, published({ b: 'serving' }));
  const others = {
    range: [lan, tcp('192.0.2.3', 9001)],
    pastRange: [lan, tcp('192.0.2.3', 9002)],
    bound: [lan, udp('192.0.2.11', 7000)],
    otherAddress: [lan, tcp('192.0.2.1', 7000)],
    host: [h1, tcp('192.0.2.1', 8080)],
    host6: [h1, tcp('fd99::1', 8080)],
    loopback: [h1, tcp('127.0.0.1', 8080)],
    loopback6: [h1, tcp('::1', 8080)],
    boundLoopback: [h1, udp('127.0.0.1', 7000)],
    ownContainer: [one, tcp('192.0.2.1', 8080)],
    otherContainer: [two, tcp('192.0.2.1', 8080)],
  } as const;
  const single = await forEach(others, async ([peer, to]) =>
    Object.keys(await peer.run('ask', to)).join(),
  );
  const fragments = await lan.run('ask', udp('192.0.2.3', 8080), 1, 5_000);
  return { withEndpoints, withoutEndpoints, withAddresses, single, fragments };
}

/** A neighbor routes 127.0.0.1 and the entry addresses to the host. */
async function closed() {
  const entry = sh(`ip -n h1 route | grep -o '^24[0-3][0-9.]*' | head -1`);
  sh(`nsenter --net=/run/netns/lan sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet'
    ip -n lan addr del 127.0.0.1/8 dev lo; ip -n lan route add 127.0.0.1 via 192.0.2.1
    ip -n lan route add ${entry} via 192.0.2.1`);
  const tries = {
    loopback: [lan, tcp('127.0.0.1', 7000)],
    entryFromLan: [lan, tcp(entry, 81)],
    entryFromHost: [h1, tcp(entry, 81)],
  } as const;
  const answers = await forEach(tries, ([peer, to]) => peer.run('ask', to, 1, 3, briefMs));
  // One way is enough to do harm. The second datagram would arrive after the first.
  await lan.run('open', 'early', udp('127.0.0.1', 7000));
  await lan.run('send', 'early', 'intruder');
  await lan.run('ask', udp('192.0.2.1', 8080));
  return {
    ...answers,
    received: (await peers.b.run('received')).filter((text) => text === 'intruder'),
  };
}

async function withoutBackends() {
  await program(options, published({ b: 'gone' }));
  return ask(3, 200);
}

async function losing(change: () => Promise<void>) {
  await program(options, published({ b: 'serving' }));
  await open();
  silence('b', true);
  await change();
  const ends = await forEach(waysTo(3), ({ protocol }, id) =>
    lan.run(protocol === 'tcp' ? 'next' : 'say', id),
  );
  silence('b', false);
  return ends;
}

async function conflict() {
  await h1.run('listen', 5000);
  const share = published({ b: 'serving' }, [...ports, ...both(4999, 80, { count: 2 })]);
  const faults = await tryToProgram(options, share);
  const askHere = (port: number) => forEach(waysTo(1, port), (to) => lan.run('ask', to));
  const [taken, others] = [await askHere(5000), await askHere(8080)];
  await h1.run('stopListening', 5000);
  const { faults: later } = await agentOf('h1').check();
  const freed = await askHere(4999);
  await h1.run('listen', 5000);
  const { faults: again } = await agentOf('h1').check();
  const restarted = await askHere(5000);
  await h1.run('stopListening', 5000);
  return { faults, taken, others, later, freed, again, restarted };
}

async function withoutAgents() {
  await program(options, published({ b: 'serving' }));
  await open();
  for (const agent of agents.values()) agent.stop();
  const fresh = await ask(3);
  restartAgents();
  await program(options, published({ b: 'serving' }));
  const { changes } = await agentOf('h3').check();
  return { fresh, kept: await say(), changes };
}

const onAllHosts = { ...options, entryHosts: ['h1', 'h2', 'h3'] };

/** The backend is on h2. With service addresses, its frames pass `br_netfilter`. */
async function severalHosts(more: Options) {
  await program({ ...onAllHosts, ...more }, published({ b: 'serving' }));
  return {
    shared: [await fromOnePort(1, 3, 2), await fromOnePort(2, 3, 1)],
    moved: [await afterMove(1, 3), await afterMove(1, 2), await afterMove(2, 3)],
  };
}

/** The backend's host starts without zones, as with an earlier release. */
async function upgrade() {
  await program(onAllHosts, published({ b: 'serving' }));
  sh(`nsenter --net=/run/netns/sk-h2-100 nft 'flush chain inet skein-return sk-zoning
    flush map inet skein-return sk-zones'`);
  const shared = newClientPort();
  await clientsOf(await openFrom(shared, 2));
  const connections = {
    busy: await openFrom(newClientPort(), 1),
    idle: await openFrom(newClientPort(), 3),
    translated: await openFrom(shared, 3),
  };
  const before = await forEach(connections, clientsOf);
  const { tcp4 = '', tcp6 = '' } = connections.busy;
  const talks = forEach({ tcp4, tcp6 }, (id) => lan.run('talk', id, 'port'));
  restartAgents();
  await program(onAllHosts, published({ b: 'serving' }));
  await lan.run('stopTalking');
  const meanwhile = await talks;
  const after = await forEach(connections, clientsOf);
  return { before, meanwhile, after, shared: await fromOnePort(1, 3) };
}

async function unpublished() {
  await program({});
  return sh(
    `for h in h1 h3; do nsenter --net=/run/netns/$h nft list tables; ip -n $h route show proto 83; done`,
  );
}

const steps = {
  earlyFlows,
  forwarding,
  closed,
  withoutBackends,
  gone: () => losing(() => program(options, published({ b: 'gone', c: 'serving' }))),
  portRemoved: () => losing(() => program(options, published({ b: 'serving' }, both(6000, 80)))),
  conflict,
  withoutAgents,
  routed: () => severalHosts({}),
  bridged: () => severalHosts({ services: 'vip' }),
  upgrade,
  unpublished,
};
export type Observations = Observed<typeof steps>;

await observe(steps);
