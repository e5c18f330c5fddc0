// The rows of the table: what an operator can close, and how to see whether it is open.

import {
  keys,
  SkeinError,
  type EndpointRecord,
  type NetworkChange,
  type NetworkRecord,
} from '@skein/contracts';
import { selects } from '@skein/share';
import { publicPathsOf } from '../../libs/registry/src/hosts/public-paths';
import { context, keyOf } from '../../libs/registry/test/world';
import { root, type Cluster } from './cluster';

export interface Protection {
  /** A backup is taken afterwards. */
  open?(cluster: Cluster): Promise<unknown>;
  close(cluster: Cluster): Promise<unknown>;
  isOpen(cluster: Cluster): Promise<boolean> | boolean;
  /** What `doctor` says after a restore that could not keep it. Absent: every restore keeps it. */
  readonly warning?: RegExp;
  /** It keeps the containers of h2 out of the network. */
  readonly excludesH2?: true;
  /** Its answer lists the hosts that have not confirmed it, also those that are down (P10). */
  readonly isConfirmed?: boolean;
}

/** False only for the expected refusals, so that a mistake in a row does not look like a protection. */
async function isAccepted(work: () => unknown, ...refusals: string[]): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (thrown) {
    if (refusals.includes(SkeinError.from(thrown).code)) return false;
    throw thrown;
  }
}

const ofNetworks = /Networks have the policies, rules, routes and options of the backup/;

const option = (
  open: NetworkChange,
  closed: NetworkChange,
  isOpen: (network: NetworkRecord) => boolean,
): Protection => ({
  open: (cluster) => cluster.change(open),
  close: (cluster) => cluster.change(closed),
  isOpen: ({ shop }) => isOpen(shop),
  isConfirmed: (closed.policy ?? closed.confined) !== undefined,
  warning: ofNetworks,
});

const mayRenew = ({ joins }: Cluster, host: string): Promise<boolean> =>
  isAccepted(
    () => joins.renew({ host, publicKey: `key of ${host}` }, context()),
    'host_not_joined',
  );

const setZone = ({ world }: Cluster, zone: string | null, host = 'h2'): Promise<unknown> =>
  world.domain.registry.update({ host, change: { trustedLabels: { zone } } }, context());

const setRules = ({ world }: Cluster, ...rules: { from: string; to: string }[]): Promise<unknown> =>
  world.domain.policies.change({ network: 'shop', rules, waitMs: 0 }, context());

const deletedRule = (to: string): Protection => ({
  open: async (cluster) => {
    await cluster.change({ policy: 'deny' });
    await setRules(cluster, { from: 'any', to });
  },
  close: (cluster) => setRules(cluster),
  isOpen: ({ world, shop }) =>
    shop.policy !== 'deny' || (world.view.state.policyOf(shop.id)?.rules.length ?? 0) > 0,
  isConfirmed: true,
  warning: ofNetworks,
});

const hasEndpoint = ({ world }: Cluster, id: string): boolean =>
  world.view.state.endpoint(id) !== undefined;

const addLaptop = ({ world }: Cluster, more: object = {}): Promise<unknown> => {
  const device = { name: 'laptop', publicKey: keyOf('laptop'), host: 'h1', ...more };
  return world.domain.devices.add({ network: 'shop', ...device, waitMs: 300 }, context());
};

/** Asks the store and the host, since each of them could let the device in again. */
const laptopRow = (
  close: Protection['close'],
  isOpen: (device: Pick<EndpointRecord, 'device' | 'labels'>) => boolean,
): Protection => ({
  open: (cluster) => addLaptop(cluster, { labels: { team: 'ops' } }),
  close,
  isOpen: ({ world, shop }) => {
    const stored = world.view.endpointNamed(shop.id, 'laptop');
    const atHost = world.agent('h1').kept.toShare().endpoints;
    const kept = atHost.find(({ name }) => name === 'laptop');
    return [stored, kept && { ...kept, labels: {} }].some((each) => each && isOpen(each));
  },
});

export const protections: Readonly<Record<string, Protection>> = {
  'a revoked token': {
    open: async (cluster) => {
      const by = { name: 'root', requestId: 'r' };
      cluster.noted = (await cluster.tokens.create({ name: 'stolen', role: 'admin' }, by)).token;
    },
    close: ({ tokens, noted }) => tokens.revoke(noted.split('-')[1]!),
    isOpen: ({ tokens, noted }) => isAccepted(() => tokens.find(noted), 'unauthenticated'),
    warning: /These tokens work.*: stolen/,
  },
  'a removed person': {
    open: async (cluster) => {
      const alice = cluster.tokens.find(await cluster.token('alice', root));
      cluster.noted = await cluster.token('hidden', alice);
      const { author } = cluster.tokens.find(cluster.noted);
      await cluster.device('laptop', { ...alice, author });
      await cluster.joins.create(
        { ttlMs: 3_600_000, uses: 1, declares: false },
        { ...context(), author },
      );
    },
    close: (cluster) =>
      cluster.access.remove('alice', { keep: [], dryRun: false }, cluster.as(root)),
    isOpen: async (cluster) => {
      const { tokens, noted, world } = cluster;
      const { tokens: joinTokens } = await cluster.joins.list(context());
      return (
        (await isAccepted(() => tokens.find(noted), 'unauthenticated')) ||
        joinTokens.some(({ created, state }) => created.author && state === 'usable') ||
        world.agent('h1').peers(world.now).length > 0 ||
        world.view.endpointNamed(cluster.shop.id, 'laptop') !== undefined
      );
    },
    warning: /These tokens work.*hidden/,
  },
  'a revoked join token': {
    open: async (cluster) => (cluster.noted = (await cluster.joinToken()).token),
    close: ({ joins, noted }) => joins.revoke({ id: noted.split('-')[2]! }, context()),
    isOpen: ({ joins, noted: token }) =>
      isAccepted(
        () => joins.check({ token, host: 'h9', vtep: '192.0.2.9' }, context()),
        'join_token_revoked',
      ),
  },
  'a removed host': {
    open: async (cluster) => {
      await cluster.addHost('h3');
      await cluster.world.domain.ownEndpoints.attach(
        { host: 'h3', network: 'shop', endpointId: 'of-h3', waitMs: 300 },
        context(),
      );
    },
    close: async ({ world: { domain } }) => {
      await domain.registry.takeDown([{ host: 'h3', reason: 'it is off' }]);
      await domain.removal.remove('h3', context());
    },
    isOpen: async (cluster) =>
      (await mayRenew(cluster, 'h3')) ||
      cluster.world.view.host('h3') !== undefined ||
      hasEndpoint(cluster, 'of-h3'),
    warning: /These hosts have their keys.*h3/,
  },
  'a removed host that had never registered': {
    open: (cluster) => cluster.join('h3'),
    close: ({ world }) => world.domain.removal.remove('h3', context()),
    isOpen: (cluster) => mayRenew(cluster, 'h3'),
    warning: /These hosts have their keys.*h3/,
  },
  'the replaced key of a host': {
    close: async ({ joins }) => {
      const request = { host: 'h2', ttlMs: 60_000, uses: 1, declares: false };
      const { token } = await joins.create(request, context());
      await joins.join({ token, host: 'h2', publicKey: 'another key' }, context());
    },
    isOpen: (cluster) => mayRenew(cluster, 'h2'),
    warning: /These hosts have their keys.*h2/,
  },
  // Only the device's own host must confirm it. apps/cli/src/device/device.test.ts checks that.
  'a removed device': laptopRow(
    ({ world }) =>
      world.domain.devices.remove({ network: 'shop', device: 'laptop', waitMs: 300 }, context()),
    () => true,
  ),
  'the expiry of a device': {
    ...laptopRow(
      (cluster) => addLaptop(cluster, { expiresAt: 5_000_000_000 }),
      ({ device }) => device?.expiresAt === undefined,
    ),
    warning: /These devices work.*: laptop/,
  },
  'a label that was taken from a device': {
    ...laptopRow(
      (cluster) => addLaptop(cluster, { labels: {} }),
      ({ labels }) => 'team' in labels,
    ),
    warning: /These devices work.*: laptop/,
  },
  'a trusted label that was taken from a host': {
    open: async (cluster) => {
      for (const host of ['h1', 'h2']) await setZone(cluster, 'a', host);
      await cluster.change({ labels: { hosts: 'trusted:zone=a' } });
    },
    excludesH2: true,
    close: (cluster) => setZone(cluster, null),
    isOpen: ({ world }) => world.view.host('h2')?.trustedLabels !== undefined,
    warning: /trusted labels.*h2/,
  },
  'a network that demands a trusted label': {
    open: (cluster) => setZone(cluster, 'a', 'h1'),
    excludesH2: true,
    close: (cluster) => cluster.change({ labels: { hosts: 'trusted:zone=a' } }),
    isOpen: ({ world }) =>
      isAccepted(
        () => world.domain.enrolments.one('h2', 'shop', context().deadline),
        'host_not_enrolled',
        'host_not_found',
      ),
    warning: ofNetworks,
  },
  'the policy deny': option({}, { policy: 'deny' }, ({ policy }) => policy !== 'deny'),
  'the way out of -p': option(
    { policy: 'deny', confined: false },
    { confined: true },
    ({ policy, confined }) => policy !== 'deny' || !confined,
  ),
  encryption: option({}, { encrypted: true }, ({ encrypted }) => !encrypted),
  'the tunnel of a public host': {
    open: async (cluster) => {
      await cluster.world.ipam.catalog.defaults({ change: { encrypted: false } }, context());
    },
    close: async (cluster) => {
      await cluster.world.ipam.catalog.defaults({ change: { encrypted: true } }, context());
    },
    isOpen: async ({ world }) => {
      const host = { vtep: '192.88.99.3' };
      return (await publicPathsOf(world.store, host, undefined)).publicPaths === undefined;
    },
    warning: ofNetworks,
  },
  'the bridge of Docker without outbound traffic': option(
    { outbound: false, confined: false },
    { confined: true },
    ({ outbound, confined }) => outbound === true || !confined,
  ),
  'no outbound traffic': option({ outbound: true }, { outbound: false }, (it) => !!it.outbound),
  'a route through egress hosts': {
    ...option(
      { outbound: true },
      { egressRoutes: { '0.0.0.0/0': { hosts: ['h1'] } } },
      ({ confined, egressRoutes }) => !confined || egressRoutes?.['0.0.0.0/0'] === undefined,
    ),
    isConfirmed: true,
  },
  'a deleted route to the LAN of a host': {
    ...option(
      { outbound: true, egressRoutes: { '192.168.7.0/24': { hosts: ['h1'] } } },
      { egressRoutes: { '192.168.7.0/24': null } },
      ({ egressRoutes }) => egressRoutes !== undefined,
    ),
    isConfirmed: true,
  },
  'no host access': option({ hostAccess: true }, { hostAccess: false }, (it) => !!it.hostAccess),
  'no discovery': option({ discovery: true }, { discovery: false }, (it) => !!it.discovery),
  'a deleted rule': deletedRule('service=db'),
  'a deleted rule by domain name': deletedRule('domain=api.example.com'),
  internal: {
    close: async (cluster) => {
      await cluster.world.domain.declaredNetworks.use({ host: 'h1', networks: [] }, context());
      cluster.composeFile = { internal: true };
      await cluster.composeUp();
    },
    isOpen: ({ shop }) => !shop.internal,
    warning: ofNetworks,
  },
  'the hosts that the port of a label opens on': {
    ...option({}, { labels: { hosts: 'trusted:zone=a' } }, () => true),
    open: (cluster) => setZone(cluster, 'a', 'h1'),
    excludesH2: true,
    isOpen: ({ world, shop }) => {
      const port = { protocol: 'tcp', port: 22, targetPort: 22, fromLabel: true } as const;
      return selects(port, { ...world.view.host('h1')!, trustedLabels: {} }, shop);
    },
  },
  'an unpublished port': {
    open: async ({ world: { domain } }) => {
      await domain.services.declare({ network: 'shop', name: 'db', labels: {} }, context());
      await domain.ports.publish(
        { network: 'shop', service: 'db', ports: ['5432'], waitMs: 0 },
        context(),
      );
    },
    close: ({ world }) =>
      world.domain.ports.unpublish(
        { network: 'shop', service: 'db', ports: 'all', waitMs: 0 },
        context(),
      ),
    isOpen: async ({ world }) =>
      (await world.store.range({ key: keys.allPorts, prefix: true })).count > 0,
    warning: /These ports are published.*5432/,
  },
};
