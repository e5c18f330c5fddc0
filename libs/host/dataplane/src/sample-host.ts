// A host that uses every feature. Agents, `init` and `join` load its rules to find out whether a
// machine takes them, and tests program it.

import { isFirewall, nftScript, type Change } from '@skein/kernel';
import { hasPolicy, parseRule, usesTunnel } from '@skein/share';
import { canonicalAddress } from './address-text';
import { DesiredState } from './desired-state';
import { hasOutbound } from './uplink-plan';
import { guardedNetworks, guardRenewal } from './overlay/fencing';
import type {
  KernelLimits,
  OverlayEndpoint,
  OverlayNetwork,
  OverlayService,
  OverlaySettings,
  OverlayShare,
} from './share';
import type { TunnelPlan } from './tunnel/tunnel-plan';

export const sampleSettings = {
  self: 'h1',
  vtep: '192.0.2.1',
  vxlanPort: 4_789,
  netnsPrefix: 'skein-',
  hasProbes: true,
  anycast: ['169.254.83.107/32'],
  openBridges: ['br0'],
} as const;

export const sampleNetwork = {
  id: 'open',
  vni: 100,
  mtu: 1_370,
  subnets: [
    { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
    { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
  ],
};

const sampleKey = `${'A'.repeat(43)}=`;
export const sampleDeviceHosts = [{ host: 'h1', hostKey: sampleKey, port: 51_840 }];

export const sampleEgressRoutes = {
  '0.0.0.0/0': { hosts: ['h2', 'h1'], source: '203.0.113.10' },
  '2001:db8:7::/48': { hosts: ['h1'], from: ['service=app'] },
  '192.168.7.0/24': { hosts: [] },
};

const sampleNetworks: OverlayNetwork[] = [
  {
    ...sampleNetwork,
    services: 'vip',
    outbound: true,
    hostAccess: true,
    entryHosts: ['h1', 'h2'],
    egressRoutes: sampleEgressRoutes,
    policy: 'audit',
    hasFloatingAddresses: true,
    fastPath: true,
    deviceHosts: sampleDeviceHosts,
  },
  {
    ...sampleNetwork,
    id: 'closed',
    vni: 101,
    onHostLoss: 'fence',
    encryptionStage: 'moving',
    entryHosts: ['h1'],
    policy: 'deny',
    flows: true,
  },
];

function endpointOf(networkId: string, host: string, number: number): OverlayEndpoint {
  return {
    id: `${networkId}-${number}`,
    networkId,
    host,
    mac: `02:42:0a:01:00:0${number}`,
    addresses: [`10.1.0.${number}/24`, `fd00:1::${number}/64`],
    allowedAddresses: ['10.1.0.100', 'fd00:1::100', '203.0.113.0/24', '2001:db8::/64'],
    selectors: ['service=app'],
    engine: 'docker',
    defaultRoutes: ['ipv4'],
    hostPorts: [{ protocol: 'udp', port: 8_000 + number, targetPort: 53 }],
  };
}

const endpointsOf = (id: string) => [endpointOf(id, 'h1', 5), endpointOf(id, 'h2', 6)];

function devicesOf({ id: networkId, deviceHosts = [] }: OverlayNetwork): OverlayEndpoint[] {
  return deviceHosts.map(({ host, ...entry }) => ({
    id: `${networkId}-device`,
    networkId,
    host,
    mac: '02:42:0a:01:00:07',
    addresses: ['10.1.0.7/24', 'fd00:1::7/64'],
    device: { ...entry, publicKey: `${'B'.repeat(42)}A=`, expiresAt: 4_000_000_000_000 },
  }));
}

/** The second service of a network has client affinity. */
const serviceOf = (
  { id: networkId, vni, entryHosts }: OverlayNetwork,
  at: number,
): OverlayService => ({
  id: `${networkId}/app${at}`,
  networkId,
  name: `app${at}`,
  addresses: [`10.1.0.25${at}`, `fd00:1::f${at}`],
  options: at === 1 ? { affinity: 'client' } : undefined,
  ports: entryHosts && [{ protocol: 'tcp', port: 8_000 + 1_000 * at + vni, targetPort: 80 }],
  backends: endpointsOf(networkId).map(({ id, host, mac, addresses, selectors }) => ({
    endpointId: id,
    host,
    mac,
    selectors: selectors && [...selectors],
    addresses: addresses.map(canonicalAddress),
    state: 'serving',
  })),
});

export const sampleShareOf = (networks: readonly OverlayNetwork[]): OverlayShare => ({
  hosts: [1, 2, 3].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` })),
  networks,
  endpoints: networks.flatMap((network) => [...endpointsOf(network.id), ...devicesOf(network)]),
  services: networks.flatMap((network) => [serviceOf(network, 0), serviceOf(network, 1)]),
  rules: networks.filter(hasPolicy).flatMap(({ id: networkId }) =>
    [
      ...['app', 'outside=203.0.113.0/24', 'outside=2001:db8::/64'].map((from) => ({
        from,
        to: 'app',
      })),
      { from: 'any', to: 'domain=example.com' },
    ].map(({ from, to }) => ({
      ...parseRule({ from, to, ports: ['80-96', 'icmp'] }),
      id: `${networkId}/${from}`,
      networkId,
      name: from,
    })),
  ),
});

export const sampleShare = sampleShareOf(sampleNetworks);

/** h3 is the relay for h2. `newKey` returns a public key. */
export function sampleTunnel(newKey: (host: number) => string): TunnelPlan {
  const ownKey = newKey(1);
  const peers = [2, 3].map((number) => {
    const key = {
      publicKey: newKey(number),
      slot: 0,
      endpoint: `192.0.2.${number}:51830`,
    } as const;
    const send = { ownKey, peerKey: key.publicKey };
    return { host: `h${number}`, keys: [key], send, ...(number === 2 && { relay: 'h3' }) };
  });
  return { keys: [{ publicKey: ownKey, slot: 0, port: 51_830 }], peers };
}

/** The changes with which an agent programs the host from nothing, and those with which it then opens the guards. */
export function sampleChanges(
  share = sampleShare,
  settings: OverlaySettings = sampleSettings,
): [programming: Change[], renewal: Change[]] {
  const desired = new DesiredState(settings);
  if (share.networks.some(usesTunnel))
    desired.setTunnel(sampleTunnel((host) => `${String(host).repeat(42)}A=`));
  desired.setShare(share);
  desired.policies.setRules(share.rules);
  desired.policies.settle();
  desired.devices.settle();
  const mapped = share.networks.filter(hasOutbound).flatMap(({ id: networkId }) =>
    [
      ['10.1.0.5', '172.18.0.'],
      ['fd00:1::5', 'fd00:18::'],
    ].map(([address = '', subnet]) => {
      const bridge = { address: `${subnet}1`, mac: '02:42:00:00:00:01', mtu: 1_500 };
      return { networkId, address, bridged: `${subnet}2`, bridge };
    }),
  );
  const isDenying = share.networks.some(({ policy }) => policy === 'deny');
  desired.setBridgeGuard({
    mapped,
    closed: [],
    ...(isDenying && { closed: ['veth1234567'], earlier: ['lo'] }),
  });
  const renewal = guardedNetworks(desired.networks).flatMap((guard) =>
    guardRenewal({ ...guard, leftMs: 1_000, endWallMs: 1_000 }),
  );
  return [[...desired.kernel.takeChanges().values()].flat(), renewal];
}

/** The rules of one table, for an empty network namespace. */
export interface SampleTable {
  /** Family and name: `inet skein-members`. */
  readonly table: string;
  /** The links that must exist first. */
  readonly devices: readonly string[];
  /** In the syntax of nft. */
  readonly script: string;
}

/** A table that several namespaces have is listed for each. */
export function sampleTables(limits: KernelLimits = {}): SampleTable[] {
  const steps = sampleChanges(sampleShare, { ...sampleSettings, ...limits });
  return steps[0].flatMap(({ object: own }) => {
    if (own.kind !== 'table') return [];
    const { netns, table } = own;
    const isInTable = ({ object }: Change): boolean =>
      isFirewall(object) && object.netns === netns && object.table === table;
    const devices = steps[0]
      .filter(isInTable)
      .flatMap(({ object }) => (object.kind === 'chain' ? (object.hook?.device ?? []) : []));
    const script = steps.flatMap((changes) => nftScript(changes.filter(isInTable))).join('\n');
    return { table, devices, script };
  });
}
