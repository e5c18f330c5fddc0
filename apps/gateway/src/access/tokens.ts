// Authentication by bearer token, and authorization by role. Tokens come from the gateway's configuration or from the store; the
// gateway has only their SHA-256 digests.

import { createHash, timingSafeEqual } from 'node:crypto';
import { roles, SkeinError, tokenDigestSchema, type Author, type Role } from '@skein/contracts';
import * as z from 'zod';

export const tokenSchema = z.strictObject({
  token: z.string().toLowerCase().pipe(tokenDigestSchema),
  role: z.enum(roles),
  name: z.string().min(1).max(64),
});
export type TokenGrant = z.output<typeof tokenSchema>;

export interface Caller {
  /** Unique id of the token. */
  readonly id: string;
  readonly name: string;
  readonly role: Role;
  /** The names of the only networks that the token has. Absent: the whole cluster. */
  readonly networks?: readonly string[] | undefined;
  /** The ports that a token with `networks` may publish. */
  readonly ports?: readonly number[] | undefined;
  /** Absent for an anonymous caller. */
  readonly author?: Author | undefined;
  /** The token is from the gateway's configuration, so it is valid as long as the gateway runs. */
  readonly isConfigured?: true;
  /** The request needs no token, and the caller is known only by its address. */
  readonly isAnonymous?: true;
  readonly requestsPerSecond?: number | undefined;
  readonly maxBodyBytes?: number | undefined;
}

/** The caller of a route that needs no bearer token. Its limits are low, but enough for many hosts that join at once. */
export const anonymous = (address: string): Caller => ({
  id: `address/${address}`,
  name: address,
  role: 'viewer',
  isAnonymous: true,
  requestsPerSecond: 100,
  maxBodyBytes: 32_768,
});

/** The name of the token in `/etc/skein/client.env`, which only root on a manager can read. */
const rootToken = 'authority';

export const configuredAuthor = (name: string): Author =>
  name === rootToken ? { kind: 'root', name: 'root' } : { kind: 'token', name };

export type Authenticate = (authorization: string | undefined) => Caller;

/** Tokens that are kept in the store. */
export interface StoredTokens {
  isOurs(token: string): boolean;
  find(token: string): Caller;
}

/** Throws `unauthenticated`. Compares with every known digest, so that the response time reveals nothing about them. */
export function authenticator(grants: readonly TokenGrant[], stored?: StoredTokens): Authenticate {
  const known = grants.map(({ token, role, name }) => ({
    digest: Buffer.from(token, 'hex'),
    caller: {
      id: `configured/${name}`,
      name,
      role,
      author: configuredAuthor(name),
      isConfigured: true as const,
    },
  }));
  return (authorization) => {
    const token = /^Bearer +([^\s]{1,512})$/i.exec(authorization ?? '')?.[1];
    if (token === undefined) {
      throw new SkeinError('unauthenticated', 'Missing token: send Authorization: Bearer <token>');
    }
    const digest = createHash('sha256').update(token).digest();
    let caller: Caller | undefined;
    for (const each of known) if (timingSafeEqual(each.digest, digest)) caller = each.caller;
    if (caller !== undefined) return caller;
    if (stored?.isOurs(token) === true) return stored.find(token);
    throw new SkeinError('unauthenticated', 'Invalid token: it is incomplete, or is no API token');
  };
}

/** Throws `forbidden` if the caller's role is below the required one. */
export function authorize(caller: Caller, required: Role): void {
  if (roles.indexOf(caller.role) >= roles.indexOf(required)) return;
  throw new SkeinError(
    'forbidden',
    `Permission denied: requires the role '${required}', the token has '${caller.role}'`,
    {
      facts: { requiredRole: required, role: caller.role },
    },
  );
}

/** Whether the caller gets the labels and variables of containers. */
export const readsSecrets = ({ role }: Caller): boolean => role !== 'viewer';
