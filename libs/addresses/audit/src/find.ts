// Checks that the committed state is consistent. Reads one revision, so it needs no lock, and concurrent changes don't
// cause findings. Pure functions.

import { addressFindings, type AuditLimits } from './addresses';
import type { AuditState } from './audit-state';
import { evidenceOf, type Finding } from './finding';
import { nameFindings, networkFindings } from './indices';
import { serviceFindings } from './services';

/**
 * The inconsistencies in the store. Empty if there are none. `networkId` limits the check to one network. Hosts that
 * are down, suspended endpoints and resting addresses are normal.
 */
export function auditFindings(
  state: AuditState,
  limits: AuditLimits = { now: Number.MAX_SAFE_INTEGER, graceMs: 0 },
  networkId?: string,
): Finding[] {
  const malformed = state.malformed.map(({ kv, reason }): Finding => {
    const message = `${kv.key} can't be read: ${reason}`;
    return { kind: 'record_malformed', subject: kv.key, message, evidence: evidenceOf(kv) };
  });
  const ofNetworks = [...state.networks.values()].flatMap((network) =>
    network.record === undefined
      ? []
      : [
          ...addressFindings(network, state, limits),
          ...nameFindings(network),
          ...serviceFindings(network, network.record),
        ],
  );
  const all = [...malformed, ...networkFindings(state), ...ofNetworks];
  return networkId === undefined ? all : all.filter((one) => one.networkId === networkId);
}
