// The version of the protocol between hosts and the registry. Both sides tell it at registration
// and with each heartbeat, since another registry can become active at any time.
//
// Invariant (P9, P10, P13): no share passes between peers if one of them is too old. Such a peer
// would drop the fields that it does not know, and with them encryption, rules or egress routes.

import { SkeinError } from '@skein/errors';
import * as z from 'zod';

/** Each release raises it by one. */
export const hostProtocolVersion = 8;

/** The previous release. Older peers are refused. */
export const oldestSupported = { protocolVersion: 7, release: '0.8.0' } as const;

/** An agent of 0.8.0 refuses a snapshot without this mark. It goes with the next release. */
export const snapshotMark = { knowsEgress: true } as const;

/** A registry of 0.8.0 sends both marks. An agent of this release ignores them. */
export const snapshotMarksShape = {
  knowsPolicies: z.literal(true).optional(),
  knowsEgress: z.literal(true).optional(),
};

export interface Peer {
  /** Absent: the peer is too old to tell it. */
  readonly protocolVersion?: number | undefined;
}

export function isTooOld({ protocolVersion = 0 }: Peer): boolean {
  return protocolVersion < oldestSupported.protocolVersion;
}

/** A refused agent leaves its kernel as it is, and keeps trying to register. */
export function hostTooOld(hostId: string): SkeinError {
  const { release } = oldestSupported;
  const message =
    `Host ${hostId} runs a release before ${release}, which the managers do not support: ` +
    `upgrade it to ${release} first. Its containers keep running, but it gets no changes`;
  return new SkeinError('version_unsupported', message, { facts: { host: hostId } });
}

export function managersTooOld(): SkeinError {
  const { release } = oldestSupported;
  const message =
    `The managers run a release before ${release}, which this agent does not support: ` +
    `upgrade all managers to ${release} first. The containers of this host keep running`;
  return new SkeinError('version_unsupported', message);
}
