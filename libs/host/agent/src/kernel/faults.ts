// Converts failed changes to the faults that are reported: one for each endpoint and network, with the kernel's first error.

import { noNetwork } from '@skein/contracts';
import { hostNetns, isFirewall, isTunnelNetns, type Change, type KernelFault } from '@skein/kernel';
import {
  deviceLink,
  devicePurpose,
  fastPathPurpose,
  probePurpose,
  type OverlaySettings,
} from '@skein/dataplane';
import { fault, textOf, type Fault } from '@skein/problems';

export interface FailedChange extends Omit<KernelFault, 'at'> {
  readonly change: Change;
}

interface Clash {
  readonly text: string;
  readonly port?: number;
}

/** Longer messages are cut. */
const maxMessageLength = 300;
/** Faults that concern more come first, because long lists are cut at the end. */
const order = ({ code, endpointId }: Fault): number =>
  code === 'removal_failed' ? 0 : endpointId === undefined ? 1 : 2;

/** False for a change that was only skipped, and for a missing sandbox of an engine, which deletes its sandboxes at any time. */
export function isReported({ change: { object }, code }: FailedChange): boolean {
  if (code !== 'sandbox_not_found') return code !== 'skipped';
  const isMovable = object.kind === 'link' && object.type === 'veth' && object.peer?.isMovable;
  return isMovable !== true && object.isOptional !== true;
}

/** A failure in the tunnel namespace is a fault of each network in `tunnelVnis`. */
export function agentFaults(
  failed: readonly FailedChange[],
  { netnsPrefix, vxlanPort }: OverlaySettings,
  tunnelVnis: () => readonly number[],
): Fault[] {
  const found = new Map<string, Fault>();
  for (const { change, code: reason, message: text } of failed.filter(isReported)) {
    const { netns } = change.object;
    const error = (clashOf(change, text, vxlanPort)?.text ?? text).slice(0, maxMessageLength);
    const code = reason === 'sandbox_not_found' ? reason : 'program_failed';
    if (change.object.kind === 'portCheck') {
      const { serviceId, ports } = change.object;
      const about = { vni: noNetwork, serviceId, port: ports.first };
      found.getOrInsert(
        `${serviceId} ${ports.first}`,
        fault('port_in_use.program', { error }, about),
      );
      continue;
    }
    if (change.object.purpose === probePurpose) {
      found.getOrInsert(`${netns} probe`, fault('probe_failed', { netns, error }));
      continue;
    }
    if (change.object.purpose === fastPathPurpose) {
      const about = { vni: noNetwork, code } as const;
      found.getOrInsert(
        `${netns} fast path`,
        fault('program_failed.fastPath', { netns, error }, about),
      );
      continue;
    }
    if (concernsOnlyDevices(change)) {
      found.getOrInsert(`${netns} devices`, fault('devices_failed', { netns, error }));
      continue;
    }
    if (isTunnelNetns(netns)) {
      const vnis = tunnelVnis();
      for (const vni of vnis.length > 0 ? vnis : [noNetwork])
        found.getOrInsert(
          `${netnsPrefix}${vni} ${reason}`,
          fault('program_failed.kernel', { error }, { vni, code }),
        );
      continue;
    }
    const endpointId = change.action === 'put' ? change.object.endpointId : undefined;
    const failure = isRemoval(change)
      ? fault('removal_failed', { error }, {})
      : fault('program_failed.kernel', { error }, { code });
    if (endpointId !== undefined) found.getOrInsert(endpointId, { endpointId, ...failure });
    // Invariant (P6): while the firewall lacks an element, no new port of the network comes up. So the network has a fault too.
    if (endpointId !== undefined && change.object.kind !== 'element') continue;
    const network = netns === hostNetns ? {} : { vni: Number(netns.slice(netnsPrefix.length)) };
    found.getOrInsert(`${netns} ${failure.code}`, { ...network, ...failure });
  }
  return [...found.values()].sort((one, other) => order(one) - order(other));
}

/** Returns the UDP ports that other programs have, so that these changes have failed. */
export function lostPortsOf(failed: readonly FailedChange[], vxlanPort: number): number[] {
  const clashes = failed.map(({ change, message }) => clashOf(change, message, vxlanPort));
  return [...new Set(clashes.flatMap((clash) => clash?.port ?? []))];
}

/** Undefined unless another product's VXLAN device or socket is in the way, or a key is lost. */
function clashOf({ object }: Change, error: string, vxlanPort: number): Clash | undefined {
  const link = object.kind === 'link' ? object : undefined;
  if (link?.type === 'vxlan' && /VNI already exists|File exists/i.test(error))
    return { text: textOf('program_failed.vni', { vni: link.vni, error }) };
  if (object.purpose === devicePurpose && /private key .* is missing/.test(error))
    return { text: textOf('program_failed.deviceKey', { error }) };
  if (!/address already in use/i.test(error)) return undefined;
  if (link?.type === 'wireguard') {
    const id = link.name === deviceLink ? 'program_failed.devicePort' : 'program_failed.tunnelPort';
    return { port: link.port, text: textOf(id, { port: link.port, error }) };
  }
  // The device opens its socket when it is set up.
  if (object.purpose !== 'vxlan') return undefined;
  return { port: vxlanPort, text: textOf('program_failed.vxlanPort', { port: vxlanPort, error }) };
}

/** While a part of its firewall is missing, no new port of a network comes up. */
function concernsOnlyDevices({ action, object }: Change): boolean {
  return action === 'put' && object.purpose === devicePurpose && !isFirewall(object);
}

/** A failed removal: the detached endpoint may still be reachable. */
function isRemoval({ action, object: { kind } }: Change): boolean {
  return action === 'remove' && ['link', 'namespace', 'peer'].includes(kind);
}
