// Compares the desired with the observed state and returns the necessary changes, each with its reason, in an order in
// which they can be made.

import { inOrder, type Change, type ChangeStep } from './change';
import type { Desired, DesiredUnderlay } from './desired';
import { memberParts } from './members';
import type { Observed, ObservedUnderlay } from './observed';
import { planNetwork } from './plan-network';
import { planSandboxes } from './plan-sandbox';

/**
 * Empty exactly if the kernel has the desired state. Removes namespaces that are in `observed` but not in `desired`.
 */
export function plan(desired: Desired, observed: Observed): Change[] {
  const changes: Change[] = [];
  for (const [netns, network] of desired.networks) {
    planNetwork(network, observed.networks.get(netns) ?? null, changes);
  }
  planUnderlay(desired.underlay, observed.underlay ?? null, changes);
  planSandboxes(desired, observed, changes);
  for (const netns of observed.networks.keys()) {
    if (desired.networks.has(netns)) continue;
    changes.push({ kind: 'namespace', action: 'remove', netns, reason: 'no network here uses it' });
  }
  return inOrder(changes);
}

/** The filter of the host's VXLAN port. Null: none is needed, or none exists. Undefined: leave it unchanged. */
function planUnderlay(
  desired: DesiredUnderlay | null | undefined,
  observed: ObservedUnderlay | null,
  changes: Change[],
): void {
  const add = (step: ChangeStep, reason: string): void => void changes.push({ ...step, reason });
  if (desired === undefined) return;
  if (desired === null) {
    if (observed !== null) add({ kind: 'underlay', action: 'remove' }, 'no network is here');
    return;
  }
  const { vxlanPort, local, vnis, members } = desired;
  const fault = filterReason(desired, observed);
  if (fault !== null) {
    add({ kind: 'underlay', action: 'put', vxlanPort, local, vnis, members }, fault);
    return;
  }
  const found = observed as ObservedUnderlay;
  const foundOrWanted = new Set([...found.vnis, ...vnis]);
  for (const vni of vnis) {
    if (found.vnis.has(vni)) continue;
    add({ kind: 'vni', action: 'put', vni, vnis: foundOrWanted }, 'vni not filtered');
  }
  for (const vni of found.vnis) {
    if (!vnis.has(vni)) add({ kind: 'vni', action: 'remove', vni, vnis }, 'no network here has it');
  }
  for (const member of members) {
    const put = { kind: 'member', action: 'put', member } as const;
    if (!found.members.has(member)) add(put, 'not let in');
    else if (found.peers?.has(memberParts(member).vtep) === false) add(put, 'not a peer');
  }
  for (const member of found.members) {
    if (members.has(member)) continue;
    add({ kind: 'member', action: 'remove', member }, 'not a member');
  }
}

function filterReason(
  { vxlanPort, local }: DesiredUnderlay,
  observed: ObservedUnderlay | null,
): string | null {
  if (observed === null) return 'filter of members missing';
  if (observed.vxlanPort === null) return 'filter of members is incomplete';
  if (observed.vxlanPort === vxlanPort && observed.local === local) return null;
  const [wanted, found] = [`${local} ${vxlanPort}`, `${observed.local} ${observed.vxlanPort}`];
  return `filter of members for ${wanted} wanted, ${found} found`;
}
