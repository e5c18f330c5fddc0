// Creates the JWTs that nats-server checks: operator, account and users (NATS ADR-14). The key that signs hosts is
// scoped: the server gives its users a host's permissions, whatever their JWT says.

import {
  encodeAccount,
  encodeOperator,
  encodeUser,
  fmtCreds,
  newScopedSigner,
  type UserPermissionsLimits,
} from '@nats-io/jwt';
import { createUser, fromPublic } from '@nats-io/nkeys';
import { pairOf, systemAccountOf, userKeyOf, type AuthorityKeys } from './keys';
import {
  hostPermissions,
  userPermissions,
  viewerPermissions,
  type Permissions,
  type UserName,
} from './permissions';

const unlimited = -1;
const nanosPerMs = 1_000_000;

function limitsOf(permissions: Permissions): Partial<UserPermissionsLimits> {
  const { publish, subscribe, answerWithinMs } = permissions;
  const lists = ({ allow, deny }: { allow: readonly string[]; deny?: readonly string[] }) => ({
    allow: [...allow],
    deny: [...(deny ?? [])],
  });
  return {
    data: unlimited,
    payload: permissions.maxPayloadBytes ?? unlimited,
    subs: permissions.maxSubscriptions ?? unlimited,
    ...(publish === undefined ? {} : { pub: lists(publish) }),
    ...(subscribe === undefined ? {} : { sub: lists(subscribe) }),
    ...(answerWithinMs === undefined ? {} : { resp: { max: 1, ttl: answerWithinMs * nanosPerMs } }),
  };
}

/** The part of a nats-server's configuration with which it accepts credentials signed by these keys. */
export async function serverConfiguration(keys: AuthorityKeys): Promise<string> {
  const operator = pairOf(keys.operator);
  const account = pairOf(keys.account);
  const hosts = newScopedSigner(pairOf(keys.hosts), 'host', limitsOf(hostPermissions));
  const limits = {
    subs: unlimited,
    conn: unlimited,
    leaf: unlimited,
    imports: unlimited,
    exports: unlimited,
    data: unlimited,
    payload: unlimited,
    wildcards: true,
  };
  const signed = { signer: operator };
  const claims = { limits, signing_keys: [hosts] };
  // Without one, a server forgets its built-in system account at a reload, and 2.10 keeps closing that account's routes.
  const system = systemAccountOf(keys.operator);
  const preloaded = [
    `${account.getPublicKey()}: ${await encodeAccount('skein', account, claims, signed)}`,
    `${system.getPublicKey()}: ${await encodeAccount('system', system, {}, signed)}`,
  ];
  return [
    `operator: ${await encodeOperator('skein', operator)}`,
    'resolver: MEMORY',
    `system_account: ${system.getPublicKey()}`,
    `resolver_preload: { ${preloaded.join(', ')} }`,
    '',
  ].join('\n');
}

/** The credentials file for a service, for people or for joining hosts. Never expires. */
export async function userCredentials(
  keys: Pick<AuthorityKeys, 'users' | 'account'>,
  name: UserName,
): Promise<string> {
  const user = pairOf(keys.users[name]);
  const limits = limitsOf(userPermissions[name]);
  const jwt = await encodeUser(name, user, pairOf(keys.account), limits);
  return new TextDecoder().decode(fmtCreds(jwt, user));
}

/** A credentials file with a new key, for a person who only reads. It can't be revoked, so it ends at `expiresAt` (wall clock). */
export async function viewerCredentials(
  { account }: Pick<AuthorityKeys, 'account'>,
  expiresAt: number,
): Promise<string> {
  const user = createUser();
  const options = { exp: Math.ceil(expiresAt / 1_000) };
  const jwt = await encodeUser(
    'viewer',
    user,
    pairOf(account),
    limitsOf(viewerPermissions),
    options,
  );
  return new TextDecoder().decode(fmtCreds(jwt, user));
}

export interface HostSigning {
  /** Seed of the key that signs hosts. */
  readonly seed: string;
  /** Public key of the account that hosts belong to. */
  readonly account: string;
  readonly ttlMs: number;
}

export const hostSigningOf = (
  keys: Pick<AuthorityKeys, 'hosts' | 'account'>,
  ttlMs: number,
): HostSigning => ({
  seed: keys.hosts,
  account: pairOf(keys.account).getPublicKey(),
  ttlMs,
});

/**
 * A host's credential. Valid from `nowMs` (wall clock) for the configured time, together with the seed of
 * `publicKey`.
 */
export function signHost(
  { seed, account, ttlMs }: HostSigning,
  host: { readonly id: string; readonly publicKey: string; readonly nowMs: number },
): Promise<string> {
  const exp = Math.ceil((host.nowMs + ttlMs) / 1_000);
  const options = { signer: pairOf(seed), scopedUser: true, exp };
  return encodeUser(host.id, userKeyOf(host.publicKey), fromPublic(account), {}, options);
}
