// The changes that a host tries before it offers a feature. They are derived as those of a real
// share are, so a rule that is added to a feature is tried too.

import { isFirewall, type Change, type KernelObject } from '@skein/kernel';
import { isIpv6 } from './address-text';
import { bridgeName, vxlanName } from './names';
import {
  sampleChanges,
  sampleDeviceHosts,
  sampleEgressRoutes,
  sampleNetwork,
  sampleSettings,
  sampleShareOf,
} from './sample-host';
import type { KernelLimits, OverlayNetwork, OverlaySettings } from './share';

/** 192 KiB, as in the kernel's own tests. Larger packets gain little, and keep a processor busy for longer. */
export const bigTcpBytes = 196_608;

/** The options of the networks that each trial programs. Every network needs `overlay`. */
const networksOf = {
  overlay: [{ multicast: true }],
  encryption: [{ encryptionStage: 'moving' }],
  fencing: [{ onHostLoss: 'fence' }],
  services: [{ services: 'vip' }],
  outbound: [{ outbound: true, pathMtu: 1_300 }],
  'host-access': [{ hostAccess: true }],
  ports: [{ entryHosts: ['h1', 'h2'] }],
  egress: [{ outbound: true, egressRoutes: sampleEgressRoutes }],
  routing: [{ hasFloatingAddresses: true }],
  policy: [{ policy: 'audit' }, { policy: 'deny' }],
  flows: [{ flows: true }],
  devices: [{ deviceHosts: sampleDeviceHosts }],
} as const satisfies Record<string, readonly Partial<OverlayNetwork>[]>;

export type Trial = keyof typeof networksOf;
export const trials = Object.keys(networksOf) as Trial[];

export const tried = (object: KernelObject): Change => ({
  action: 'put',
  object,
  reason: 'a trial',
});

/** Returns the steps of a trial, which are applied in order. They change only this namespace. */
export function trialSteps(trial: Trial, netns: string, limits: KernelLimits): Change[][] {
  // With this prefix, the host's tables have other names than those of the tunnel.
  const settings = { ...sampleSettings, ...limits, netnsPrefix: 'host-' };
  return networksOf[trial]
    .flatMap((options) =>
      sampleChanges(sampleShareOf([{ ...sampleNetwork, ...options }]), settings),
    )
    .flatMap((changes) => [
      changes.filter(({ object }) => isFirewall(object)),
      changes.filter(({ object }) => needsModule(object)),
    ])
    .map((changes) => changes.map((change) => ({ ...change, object: into(netns, change.object) })));
}

/** Whether an object outside the firewall needs an optional part of the kernel, apart from IPv6. */
function needsModule(object: KernelObject): boolean {
  if (object.kind === 'rule') return object.family === 'ipv4';
  if (object.kind === 'translation') return !isIpv6(object.address);
  return object.kind === 'sysctl' && object.name.endsWith('call-iptables') && object.value === '1';
}

/** Moves an object to the namespace of the trials, which has no ports. */
function into(netns: string, object: KernelObject): KernelObject {
  if (object.kind === 'sysctl') return { ...object, netns, isRequired: true };
  if (object.kind !== 'chain' || object.hook?.device === undefined) return { ...object, netns };
  return { ...object, netns, hook: { ...object.hook, device: 'lo' } };
}

/** The devices stay down, so they open no port. */
export function deviceTrials(netns: string, { vtep, vxlanPort }: OverlaySettings) {
  const link = { kind: 'link', netns, mtu: 1_450 } as const;
  const tunnel = { vni: 0, local: vtep, udpPort: vxlanPort, isLearning: false };
  const vxlan = { ...link, type: 'vxlan', name: vxlanName, ...tunnel } as const;
  const mac = '02:00:00:00:00:01';
  return {
    bridge: tried({ ...link, type: 'bridge', name: bridgeName, mac, isUp: false }),
    bigTcp: tried({ ...vxlan, gsoMaxBytes: bigTcpBytes }),
  };
}
