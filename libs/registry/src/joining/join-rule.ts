// Decides whether a join token admits a host, from the stored records of both. Pure.

import {
  joinTokenPattern,
  SkeinError,
  type HostIdentityRecord,
  type JoinTokenRecord,
  type JoinTokenView,
} from '@skein/contracts';

export interface JoinRequest {
  readonly host: string;
  readonly publicKey: string;
  /** Digest of the received secret. */
  readonly digest: string;
}

const prefix = 'skein-join';

export const joinTokenText = (id: string, secret: string): string => `${prefix}-${id}-${secret}`;

/** Throws `join_token_malformed`. */
export function parseJoinToken(text: string): { readonly id: string; readonly secret: string } {
  const [, id, secret] = joinTokenPattern.exec(text.trim()) ?? [];
  if (id !== undefined && secret !== undefined) return { id, secret };
  const message = `Invalid join token: expected ${prefix}-<id>-<secret>`;
  throw new SkeinError('join_token_malformed', message, { field: 'token' });
}

/**
 * `spend`: admit the host and count a use. `repeat`: the host has already joined, but its answer may have been lost. Throws if the host is
 * refused. Without the right secret, the error reveals nothing about the token.
 */
export function judgeJoin(
  request: JoinRequest,
  token: JoinTokenRecord | undefined,
  identity: HostIdentityRecord | undefined,
  now: number,
): 'spend' | 'repeat' {
  if (token === undefined || token.digest !== request.digest) throw refusal('join_token_unknown');
  const isSame = identity?.publicKey === request.publicKey;
  if (isSame && identity.joinToken === token.id) return 'repeat';
  const { id, host, expiresAt } = token;
  if (token.isRevoked === true) throw refusal('join_token_revoked', { id });
  if (now >= expiresAt) throw refusal('join_token_expired', { id, expiresAt });
  if (host !== undefined && host !== request.host) {
    throw refusal('join_token_for_other_host', { id, host });
  }
  if (token.usesLeft < 1) throw refusal('join_token_used_up', { id });
  // Only a token for this host may replace the key with which the host first joined.
  if (identity !== undefined && !isSame && host === undefined) {
    throw refusal('host_already_joined', { host: request.host }, 'host');
  }
  return 'spend';
}

const words = {
  join_token_unknown: 'Unknown join token',
  join_token_revoked: 'Join token revoked',
  join_token_expired: 'Join token expired',
  join_token_for_other_host: 'Join token is for another host',
  join_token_used_up: 'Join token has no uses left',
  host_already_joined: 'Host id already joined with another key',
} as const;

function refusal(
  code: keyof typeof words,
  facts: Readonly<Record<string, unknown>> = {},
  field = 'token',
): SkeinError {
  return new SkeinError(code, words[code], { field, facts });
}

export function joinTokenView(
  { digest: _, isRevoked, ...record }: JoinTokenRecord,
  now: number,
): JoinTokenView {
  if (isRevoked === true) return { ...record, state: 'revoked' };
  if (record.usesLeft < 1) return { ...record, state: 'used_up' };
  return { ...record, state: now >= record.expiresAt ? 'expired' : 'usable' };
}
