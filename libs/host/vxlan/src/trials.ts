// Changes that succeed only on a kernel that has a feature. An agent tries them in a namespace of their own.

import type { Change, KernelObject } from '@skein/kernel';
import { fencing, guardRenewal } from './features/fencing';
import { vxlanName } from './names';
import type { OverlaySettings } from './share';

/** 192 KiB, as in the kernel's own tests. Larger packets gain little, and keep a processor busy for longer. */
export const bigTcpBytes = 196_608;

/** No network has the VNI 0, so its namespace is free. If an agent is killed during the trials, the next one removes it. */
const network = { id: 'trial', vni: 0, mtu: 1_450, subnets: [], onHostLoss: 'fence' } as const;

export interface Trials {
  readonly namespace: KernelObject;
  readonly fencing: readonly Change[][];
  readonly bigTcp: readonly Change[][];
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
  return {
    namespace: { kind: 'namespace', netns },
    fencing: [guard, renewal],
    bigTcp: [[put({ ...link, type: 'vxlan', ...tunnel })]],
  };
}
