// From an audit to `deny` with the registry, each host's collector of flows, and the policy that its data plane derives. Only the kernel's
// counts are made up: each host on the path of a connection counts it.

import { afterEach, expect, it } from '@jest/globals';
import { agentFlowsContract, maxFlows, type Share } from '@skein/contracts';
import { DesiredState, sampleSettings } from '@skein/dataplane';
import type { FlowElement } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import * as fc from 'fast-check';
import { settled } from '../../../../libs/registry/test/records';
import { context, World } from '../../../../libs/registry/test/world';
import { FlowCollector } from './flow-collector';

const hosts = ['h1', 'h2', 'h3'];
const netns = `${sampleSettings.netnsPrefix}100`;
const features = ['ipv6', 'policy', 'routing', 'outbound', 'host-access'];
const subnets = [
  { cidr: '10.1.0.0/16', gateway: '10.1.0.1', reserved: {} },
  { cidr: 'fd01::/64', gateway: 'fd01::1', reserved: {} },
];

/** Their numbers, from 10 on, end their addresses. */
const containers = {
  'web-1': { host: 'h1', service: 'web', labels: { tier: 'front' } },
  'web-2': { host: 'h2', service: 'web' },
  db: { host: 'h1' },
  'lb-1': { host: 'h1', service: 'lb', allowedAddresses: ['10.1.1.1'] },
  'lb-2': { host: 'h2', service: 'lb', allowedAddresses: ['10.1.1.1'] },
  left: { host: 'h1', allowedAddresses: ['10.1.1.2'] },
  right: { host: 'h2', allowedAddresses: ['10.1.1.2'] },
  vpn: { host: 'h2' },
  nat: { host: 'h1', allowedAddresses: ['203.0.113.7'] },
  job: { host: 'h3' },
};
type Name = keyof typeof containers;
const names = Object.keys(containers) as Name[];
const addressesOf = (name: Name): string[] =>
  ['10.1.0.', 'fd01::'].map((start) => `${start}${10 + names.indexOf(name)}`);

interface End {
  readonly address: string;
  /** Absent: the address is at every host, or beyond its uplink. */
  readonly host?: string;
  readonly isEndpoint?: boolean;
  /** The endpoint that gets the packets for this outside address. */
  readonly router?: Name;
  /** Why its flows may be left out. */
  readonly reason?: string;
}

const both: End[] = [
  ...names.flatMap((name) =>
    addressesOf(name).map((address) => ({
      address,
      host: containers[name].host,
      isEndpoint: true,
    })),
  ),
  { address: '10.1.1.1', host: 'h2', isEndpoint: true },
  { address: '10.1.1.2', host: 'h2', isEndpoint: true, reason: 'floating_address' },
  { address: '198.51.100.1', host: 'h2', router: 'vpn' },
  { address: 'fe80::1', host: 'h1', reason: 'link_local' },
  { address: '10.1.9.9', reason: 'unknown_address' },
  ...['246.0.0.2', 'fd53:6b65:6970:2::2', '192.0.2.9', '2001:db8::9'].map((address) => ({
    address,
  })),
];
const sources: End[] = [
  ...both,
  { address: '203.0.113.7', host: 'h1' },
  { address: '0.0.0.0', host: 'h1' },
];
const groups = ['224.0.0.251', '255.255.255.255', '10.1.255.255', 'ff02::fb'];
const destinations: End[] = [
  ...both,
  { address: '203.0.113.7', host: 'h1', router: 'nat', reason: 'no_route' },
  { address: '169.254.7.7' },
  ...groups.map((address) => ({ address, isEndpoint: true })),
];

interface Seen {
  readonly from: End;
  readonly to: End;
  readonly protocol: 'tcp' | 'udp' | 'icmp' | 'sctp';
  readonly port: number;
}

const hostsOf = ({ from, to }: Seen): string[] => [
  ...new Set([from.host ?? to.host ?? 'h1', to.host ?? from.host ?? 'h1']),
];

let world: World;
let collectors: Map<string, FlowCollector>;
let counted: Map<string, FlowElement[]>;
afterEach(() => world.close());

const shareOf = (host: string): Share => world.view.state.shareOf(host) as Share;
const follow = (): void => collectors.forEach((collector) => collector.follow(null));
const attach = (name: Name) => {
  const { host, ...fields } = containers[name];
  return world.attach('shop', host, { name, addresses: addressesOf(name), ...fields });
};
const setRules = (rules: object[]) =>
  world.domain.policies.change({ network: 'shop', rules: rules as never, waitMs: 0 }, context());

async function open(): Promise<void> {
  world = await World.open();
  const routes = { '198.51.100.0/24': 'vpn' };
  await world.network('n1', 'shop', { policy: 'audit', outbound: true, subnets, routes });
  for (const id of hosts) await world.host(id, { features });
  for (const name of names) await attach(name);
  world.askAgent = async (_contract, _body, { instance = '' } = {}) => {
    const report = await collectors.get(instance)?.report('n1');
    return agentFlowsContract.reply.parse(JSON.parse(JSON.stringify(report))) as never;
  };
}

/** Gives each host a new collector, and a kernel that has counted these connections. */
function audit(all: readonly Seen[]): void {
  counted = new Map(hosts.map((host) => [host, []]));
  for (const seen of all) {
    const [source, destination] = [seen.from.address, seen.to.address];
    const protocol = { tcp: 6, udp: 17, icmp: source.includes(':') ? 58 : 1, sctp: 132 }[
      seen.protocol
    ];
    const element = { source, destination, protocol, port: seen.port, count: 1, expiresInMs: 1 };
    for (const host of hostsOf(seen))
      counted.get(host)?.push({ ...element, set: 'sk-flows-audited-any' });
  }
  const time = { wallMs: () => 0, monotonicMs: () => 0, soon: () => {}, after: () => () => {} };
  const collectorOf = (hostId: string): FlowCollector =>
    new FlowCollector({
      hostId,
      netnsPrefix: sampleSettings.netnsPrefix,
      share: () => shareOf(hostId),
      time,
      logger: silentLogger,
      file: { read: () => undefined, write: () => undefined },
      kernel: {
        readFlows: async () => ({ elements: counted.get(hostId) ?? [], counters: {}, open: [] }),
      },
    });
  collectors = new Map(hosts.map((host) => [host, collectorOf(host)]));
  follow();
}

/** Applies the suggestion. Returns it, and the connections that a host on their path refuses with it. */
async function learn(all: readonly Seen[], beforeDeny?: () => Promise<unknown>) {
  const suggestion = await world.domain.flows.suggest({ network: 'shop' }, context());
  await setRules(suggestion.rules);
  await beforeDeny?.();
  await settled();
  const states = new Map(
    hosts.map((self) => [self, new DesiredState({ ...sampleSettings, self })]),
  );
  for (const [host, state] of states) {
    state.setShare(shareOf(host));
    state.policies.setRules(shareOf(host).rules);
  }
  const refused = new Set<Seen>();
  for (const [host, { policies, kernel }] of states) {
    const own = all.filter((seen) => hostsOf(seen).includes(host));
    const openings = own.map((seen) => {
      const { from, to, protocol, port } = seen;
      return { client: from.address, server: to.address, protocol, port, seen };
    });
    for (const each of policies.refusedAmong(netns, openings as never))
      refused.add((each as (typeof openings)[number]).seen);
    const routers = [...kernel.wantedIn(netns).values()].flatMap((each) =>
      each.kind === 'element' && each.set === 'sk-routers' ? each.key : [],
    );
    for (const seen of own) {
      const router = seen.to.router && world.view.endpointNamed('n1', seen.to.router);
      if (router && !routers.includes(router.mac)) refused.add(seen);
    }
  }
  return { ...suggestion, refused: [...refused] };
}

const at = (text: string): End => {
  const address = text in containers ? addressesOf(text as Name)[0] : text;
  return destinations.find((end) => end.address === address) ?? { address: text };
};
const tcp = (from: string, to: string, port: number): Seen => ({
  from: at(from),
  to: at(to),
  protocol: 'tcp',
  port,
});
const detach = async (endpoint: Name): Promise<void> => {
  await world.domain.detachments.delete({ network: 'shop', endpoint, waitMs: 50 }, context());
  await settled();
};

it('allows every connection that the audit saw, or says why not', async () => {
  await open();
  const one = fc.constantFrom;
  const pairs = sources.flatMap((from) =>
    destinations
      .filter((to) => to !== from && to.address.includes(':') === from.address.includes(':'))
      .map((to) => ({ from, to })),
  );
  const existing = fc.subarray([
    { from: 'label:tier=front', to: 'any', ports: ['tcp'] },
    { from: 'any', to: 'name=left' },
    { from: 'name=lb-1', to: 'outside' },
    { from: '192.0.2.0/24', to: 'web' },
  ]);
  const reasons = new Set<string>();
  const check = async (order: typeof pairs, rules: object[], protocols: Seen['protocol'][]) => {
    // The port tells the connections apart, and keeps the rule for one from allowing another.
    const all = order.map((pair, index): Seen => {
      const protocol = protocols[index] ?? (index % 2 === 0 ? 'tcp' : 'udp');
      return { ...pair, protocol, port: 1_000 + 2 * index };
    });
    await setRules(rules);
    audit(all);
    const { leftOut = [], refused, missed, silent } = await learn(all);
    expect({ missed, silent }).toEqual({ missed: 0, silent: [] });
    const reasonsOf = ({ protocol, port }: Seen): string[] =>
      leftOut.flatMap((flow) =>
        flow.protocol === protocol.replace('sctp', '132') && (flow.port ?? port) === port
          ? flow.reason
          : [],
      );
    expect(refused.filter((seen) => reasonsOf(seen).length === 0)).toEqual([]);
    for (const seen of all) {
      const { from, to } = seen;
      const possible = [from.reason, to.reason, from.isEndpoint || to.isEndpoint || 'no_endpoint'];
      expect(possible).toEqual(expect.arrayContaining(reasonsOf(seen)));
      for (const reason of reasonsOf(seen)) reasons.add(reason);
    }
  };
  // Every pair is in one of the runs.
  const size = 60;
  const shuffled = (
    await fc.sample(fc.shuffledSubarray(pairs, { minLength: pairs.length }), {
      seed: 1,
      numRuns: 1,
    })
  )[0]!;
  const runs = await fc.sample(
    fc.tuple(existing, one<Seen['protocol'][]>([], ['icmp'], ['sctp'], ['icmp', 'sctp'])),
    { seed: 1, numRuns: Math.ceil(pairs.length / size) },
  );
  for (const [run, [rules, protocols]] of runs.entries())
    await check(shuffled.slice(run * size, (run + 1) * size), rules, protocols);
  expect(reasons.size).toBe(5);
});

it('allows the successor of a container whose host has left the network', async () => {
  await open();
  const all = [tcp('job', '192.0.2.9', 443), tcp('db', 'job', 80), tcp('job', 'db', 5_432)];
  audit(all);
  await detach('job');
  follow();
  const successor = { name: 'job', addresses: ['10.1.0.99'] };
  const moved = (end: End): End => (end === at('job') ? { ...end, address: '10.1.0.99' } : end);
  const again = all.map((seen) => ({ ...seen, from: moved(seen.from), to: moved(seen.to) }));
  const learned = await learn(again, () => world.attach('shop', 'h3', successor));
  expect(learned).toMatchObject({ refused: [], leftOut: [] });
});

it('names a floating address by its other endpoints when one of them has gone', async () => {
  await open();
  audit([]);
  const gone = shareOf('h2').endpoints.find(({ name }) => name === 'lb-1');
  await detach('lb-1');
  const collector = collectors.get('h1')!;
  collector.follow({ endpoints: [{ before: gone, after: undefined }], services: [] });
  await collector.report('n1');
  const element = { source: '10.1.1.1', destination: '10.1.0.12', protocol: 6, port: 80 };
  counted.set('h1', [{ ...element, count: 1, expiresInMs: 1, set: 'sk-flows-audited-any' }]);
  expect(await learn([tcp('10.1.1.1', 'db', 80)])).toMatchObject({ refused: [], leftOut: [] });
});

it('allows all addresses that a full table has merged, also if rules allow the first and the last', async () => {
  await open();
  const servers = Array.from({ length: 4_096 }, (_, n) => `198.18.${n >> 8}.${n & 255}`);
  const all = servers.map((server) => tcp('db', server, 443));
  await setRules([servers[0], servers.at(-1)].map((to) => ({ from: 'db', to })));
  audit(all);
  const { refused, missed } = await learn(all);
  expect({ refused: refused.length, missed }).toEqual({ refused: 0, missed: 0 });
});

it('counts the flows for which a full table had no room', async () => {
  await open();
  const all = Array.from({ length: maxFlows + 1 }, (_, n) => tcp('web-1', 'db', 1 + 2 * n));
  audit(all);
  const { refused, missed } = await learn(all);
  expect(refused.length).toBeGreaterThan(0);
  expect(missed).toBe(refused.length);
});
