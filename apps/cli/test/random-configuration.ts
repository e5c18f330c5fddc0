// Random files for `skein apply`, and what a cluster lets through. The values are few, so that two
// files often name the same things.

import { hostsLabel, isChosen, RuleIndex, selects } from '@skein/share';
import * as fc from 'fast-check';
import type { World } from '../../../libs/registry/test/world';

const one = fc.constantFrom;
const some = <Value>(keys: string[], value: fc.Arbitrary<Value>) =>
  fc.record(Object.fromEntries(keys.map((key) => [key, value])), { requiredKeys: [] });

const services = ['web', 'db'];
const targets = [80, 81];
const selectors = one('trusted:zone=a', 'trusted:zone=b');
const switches = ['encrypted', 'outbound', 'host-access', 'confined', 'multicast', 'discovery'];
const options = {
  ...Object.fromEntries(switches.map((key) => [key, fc.boolean()])),
  policy: one('allow', 'audit', 'deny', 'deny'),
  services: one('dns', 'vip', 'auto'),
  'on-host-loss': one('keep', 'fence'),
  'discovery-env': one('', 'A', 'A,B'),
};
const labels = some(['team', 'a: b'], one('', 'no', ' x\u00a0', '1.10', '- "\n#'));
const rule = fc.record(
  {
    from: one('outside', 'host', 'web'),
    to: one(...services),
    ports: fc.subarray(targets, { minLength: 1 }),
  },
  { requiredKeys: ['from', 'to'] },
);
const service = fc.record(
  { check: one('tcp:80', 'http:81/up'), address: fc.boolean(), affinity: one('client'), labels },
  { requiredKeys: [] },
);

const network = (at: number) =>
  fc.record({
    ...options,
    subnets: one(`10.${at}.0.0/24`).map((first) => [first]),
    mtu: one('auto', 1_300, 1_350),
    labels: fc.tuple(labels, some([hostsLabel], selectors)).map(([a, b]) => ({ ...a, ...b })),
    routes: some(['192.168.7.0/24'], one('vpn', 'router')),
    rules: fc.array(rule, { maxLength: 3 }),
    'declared-services': some(services, service),
  });

/** Each port goes to any service, so that ports move between services and networks. */
const port = fc.record({
  network: one('front', 'back'),
  service: one(...services),
  target: one(...targets),
  hosts: fc.option(selectors, { nil: undefined }),
});

export const configurations = fc
  .record({
    defaults: fc.record(options, { requiredKeys: ['policy'] }),
    'backup-schedule': fc.record({ every: one('6h', '1d'), keep: one(3, 7) }),
    hosts: fc.record({
      h1: fc.record({ labels: some(['zone'], one('a', 'b')) }),
      h2: fc.record({ labels: some(['zone'], one('a', 'b')) }),
    }),
    networks: fc.record(
      { front: network(1), back: network(2), other: network(3) },
      { requiredKeys: ['front', 'back'] },
    ),
    ports: some(['8080', '8081', '8082'], port),
  })
  .map(({ ports, ...file }) => {
    const copy = JSON.parse(JSON.stringify(file));
    for (const [number, given] of Object.entries(ports)) {
      const { network, service, target, hosts } = given!;
      const settings = (copy.networks[network]['declared-services'][service] ??= {});
      (settings.publish ??= []).push({ port: `${number}:${target}`, hosts });
    }
    return copy as object;
  });

const hostCondition = fc.record({
  lacks: one(undefined, undefined, 'ports', 'encryption', 'fencing', 'policy', 'routing'),
  underlayMtu: one(1_500, 1_500, 1_420),
  isDown: one(false, false, false, true),
});

/** Containers for a cluster, and what then happens to its hosts. */
export const populations = fc.record({
  containers: fc.array(
    fc.record({
      network: one('front', 'back'),
      host: one('h1', 'h2'),
      service: one(...services, 'proxy'),
      port: one(undefined, 8080, 8081, 8083),
    }),
    { minLength: 1, maxLength: 4 },
  ),
  hosts: fc.record({ h1: hostCondition, h2: hostCondition }),
});
export type Population = typeof populations extends fc.Arbitrary<infer Value> ? Value : never;

/** Lists what the committed state lets happen. It does not use the code of the plan. */
export function openPaths({ view: { state } }: World): Set<string> {
  const open = new Set<string>();
  for (const network of state.networks()) {
    const index = new RuleIndex(state.policyOf(network.id)?.rules ?? []);
    const peerOf = (service: string) => index.peerOf({ name: service, service, aliases: [] });
    const add = (
      path: string,
      from: Parameters<typeof index.allowing>[0]['from'],
      to: string,
      port: number,
    ) => {
      const rule = index.allowing({ from, to: peerOf(to), protocol: 'tcp', port });
      if (network.policy === 'deny' && rule === undefined) return;
      open.add(`${network.name}: ${path} to ${to}:${port}`);
      const isClear = !network.encrypted || network.encryptionStage !== undefined;
      if (isClear) open.add(`${network.name}: ${path} to ${to}:${port} in clear`);
    };
    for (const to of services) {
      for (const port of targets) {
        add('web', peerOf('web'), to, port);
        if (network.hostAccess) add('host', { host: true }, to, port);
      }
      for (const port of state.servicesOf(network.id).get(to)?.published?.ports ?? []) {
        for (const host of state.hosts().filter((each) => selects(port, each, network)))
          add(`${host.id}:${port.port}`, { outside: '192.0.2.9' }, to, port.targetPort);
      }
    }
    if (network.outbound && network.policy !== 'deny') open.add(`${network.name}: outbound`);
    if (!network.confined) open.add(`${network.name}: past the policy with -p`);
    for (const name of network.discovery ? (network.discoveryEnv ?? '').split(',') : [])
      if (name !== '') open.add(`${network.name}: proxies see ${name}`);
    for (const host of state.hosts())
      if (isChosen(network, host)) open.add(`${network.name}: ${host.id} may join`);
  }
  return open;
}
