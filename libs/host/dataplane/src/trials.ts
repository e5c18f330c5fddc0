// Changes that succeed only on a kernel that has a feature. An agent tries them in a namespace of their own.

import { isFirewall, type Change, type KernelObject } from '@skein/kernel';
import { balancer } from './services/balancer';
import { fencing, guardRenewal } from './overlay/fencing';
import { policy } from './policy/policy';
import { lookupObjects, ruleElements, addressElements } from './policy/policy-lookup';
import { publishedPorts } from './services/published-ports';
import { returnPath } from './uplink/return-path';
import { uplink } from './uplink/uplink';
import { uplinkHost } from './uplink/uplink-host';
import { vxlanName } from './names';
import type { InNetwork, OverlayService, OverlaySettings } from './share';

/** 192 KiB, as in the kernel's own tests. Larger packets gain little, and keep a processor busy for longer. */
export const bigTcpBytes = 196_608;

/** No network has the VNI 0, so its namespace is free. If an agent is killed during the trials, the next one removes it. */
const network = { id: 'trial', vni: 0, mtu: 1_450, subnets: [], onHostLoss: 'fence' } as const;

const service: OverlayService = {
  id: 'trial',
  networkId: network.id,
  name: 'trial',
  addresses: ['192.0.2.254'],
  ports: [{ protocol: 'tcp', port: 1, targetPort: 1 }],
  backends: ['192.0.2.1', '192.0.2.2'].map((address) => ({
    endpointId: address,
    host: 'trial',
    mac: '',
    addresses: [address],
    state: 'serving',
  })),
};

export interface Trials {
  readonly namespace: KernelObject;
  readonly fencing: readonly Change[][];
  readonly bigTcp: readonly Change[][];
  readonly services: readonly Change[][];
  readonly ports: readonly Change[][];
  readonly uplink: readonly Change[][];
  readonly returnPath: readonly Change[][];
  readonly policy: readonly Change[][];
}

/** Each trial is a list of steps, which are applied one after the other. */
export function trialsOf(settings: OverlaySettings): Trials {
  const { vni, mtu } = network;
  const netns = `${settings.netnsPrefix}${vni}`;
  const put = (object: KernelObject): Change => ({ action: 'put', object, reason: 'a trial' });
  const guard = fencing({ type: 'network', network, netns }, settings).map(put);
  const renewal = guardRenewal({ netns, ports: [vxlanName], leftMs: 1_000, endWallMs: 1_000 });
  // The device stays down, so it opens no port.
  const tunnel = { vni, local: settings.vtep, udpPort: settings.vxlanPort, isLearning: false };
  const link = { kind: 'link', netns, name: vxlanName, mtu, gsoMaxBytes: bigTcpBytes } as const;
  const subnets = [{ cidr: '192.0.2.0/24', gateway: '192.0.2.253' }];
  const vip = { netns, network: { ...network, subnets, services: 'vip' } } as const;
  const entry = { netns, network: { ...network, subnets, entryHosts: [settings.self] } };
  const firewallOf = (objects: KernelObject[]): Change[] =>
    objects
      .filter((object) => isFirewall(object) || object.kind === 'translation')
      .map((object) => put({ ...object, netns }));
  const balancing = (place: InNetwork): Change[][] =>
    [
      balancer({ ...place, type: 'network' }, settings),
      balancer({ ...place, type: 'service', service }, settings),
      balancer(
        { ...place, type: 'service', service: { ...service, options: { affinity: 'client' } } },
        settings,
      ).filter(({ kind }) => kind === 'chain'),
    ].map(firewallOf);
  const entering = { ...entry, type: 'network' } as const;
  const back = returnPath(entering, settings);
  const name = 'net/bridge/bridge-nf-call-iptables';
  const bridgeNetfilter = [put({ kind: 'sysctl', netns, name, value: '1', isRequired: true })];
  const denying = { netns, network: { ...network, subnets, policy: 'deny', flows: true } } as const;
  const lengths = {
    'clients ipv4': [8],
    'clients ipv6': [8],
    'servers ipv4': [],
    'servers ipv6': [],
  };
  const checking = [
    ...policy({ ...denying, type: 'network' }, settings),
    ...lookupObjects(denying, { depth: 1, lengths, hasDomains: false }),
    ...addressElements(netns, '192.0.2.1', []),
    ...ruleElements(netns, [1, 1], [{ protocol: 'tcp', from: 1 }]),
  ];
  return {
    services: [bridgeNetfilter, ...balancing(vip)],
    policy: [bridgeNetfilter, firewallOf(checking)],
    ports: [
      ...balancing(entry),
      firewallOf(publishedPorts({ ...entry, type: 'service', service }, settings)),
    ],
    uplink: [firewallOf([...uplink(entering, settings), ...uplinkHost(entering, settings)])],
    returnPath: [firewallOf(back), back.filter(({ kind }) => kind === 'rule').map(put)],
    namespace: { kind: 'namespace', netns },
    fencing: [guard, renewal],
    bigTcp: [[put({ ...link, type: 'vxlan', ...tunnel })]],
  };
}
