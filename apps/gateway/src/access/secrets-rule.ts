// Decides who gets secrets. Every host that has joined gets the cluster's access. The managers' secrets go only to a host that the store
// names as a manager, with the key that it had at its promotion.

import { isSignedBy } from '@skein/authority';
import {
  accessRequestText,
  secretsRequestText,
  SkeinError,
  type HostIdentityRecord,
  type ManagerEntry,
  type SecretsRequest,
} from '@skein/contracts';

/** As much as `skein join` lets clocks differ. */
const maxAgeMs = 300_000;

/** Throws `forbidden`. Without the right key, the error reveals nothing about the host. */
export function demandManager(
  request: SecretsRequest,
  managers: readonly ManagerEntry[],
  identity: Pick<HostIdentityRecord, 'publicKey'> | undefined,
  nowMs: number,
): void {
  const { host, signature } = request;
  const entry = managers.find(({ id }) => id === host);
  const isManager = entry?.state === 'joining' || entry?.state === 'active';
  // A worker's token for this id would replace the identity, but not the key in the list.
  const hasKey = identity !== undefined && identity.publicKey === entry?.publicKey;
  if (
    !isManager ||
    !hasKey ||
    !isSignedBy(identity.publicKey, secretsRequestText(request), signature)
  ) {
    const message = `Host ${host} has not been promoted with this key`;
    throw new SkeinError('forbidden', message, { facts: { faultCode: 'not_promoted' } });
  }
  demandRecent(request, nowMs);
}

/** Throws `forbidden`. A removed host has no identity. */
export function demandHost(
  request: SecretsRequest,
  identity: Pick<HostIdentityRecord, 'publicKey'> | undefined,
  nowMs: number,
): void {
  const { host, signature } = request;
  if (!isSignedBy(identity?.publicKey ?? '', accessRequestText(request), signature))
    throw new SkeinError('forbidden', `Host ${host} has not joined with this key`);
  demandRecent(request, nowMs);
}

function demandRecent({ host, at }: SecretsRequest, nowMs: number): void {
  if (Math.abs(nowMs - at) > maxAgeMs) {
    throw new SkeinError('forbidden', `The clock of ${host} is wrong by more than five minutes`);
  }
}
