// Creates the JWTs that nats-server checks: operator, account and users (NATS ADR-14). The key that signs hosts is
// scoped: the server gives its users a host's permissions, whatever their JWT says.

import {
  decode,
  encodeAccount,
  encodeOperator,
  encodeUser,
  fmtCreds,
  newScopedSigner,
  type Account,
  type UserPermissionsLimits,
} from '@nats-io/jwt';
import {
  createAccount,
  createOperator,
  createUser,
  fromPublic,
  type KeyPair,
} from '@nats-io/nkeys';
import { pairOf, systemAccountOf, userKeyOf, type AuthorityKeys } from './keys';
import {
  hostPermissions,
  listedHostPermissions,
  toAllServices,
  userPermissions,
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

type SigningKeys = Pick<AuthorityKeys, 'account' | 'accountId'>;

export const accountIdOf = ({ account, accountId }: SigningKeys): string =>
  accountId ?? pairOf(account).getPublicKey();

const hostSignerOf = ({ hosts }: Pick<AuthorityKeys, 'hosts'>, permissions: Permissions) =>
  newScopedSigner(pairOf(hosts), 'host', limitsOf(permissions));

/** The part of a nats-server's configuration with which it accepts credentials signed by these keys. */
export async function serverConfiguration(
  keys: AuthorityKeys,
  ofHosts: Permissions = listedHostPermissions,
): Promise<string> {
  const signer = pairOf(keys.operator);
  return configuration({
    operator: await encodeOperator('skein', signer),
    signer,
    accountId: accountIdOf(keys),
    systemId: systemAccountOf(keys.operator).getPublicKey(),
    userSigners: [hostSignerOf(keys, ofHosts)],
  });
}

/**
 * Replaces the configuration `before`, and accepts only credentials signed by the `accepted` keys. Its operator is a new one, whose key
 * is thrown away. That operator is strict: the key that names an account can't sign for it unless it is listed.
 */
export async function replacedConfiguration(
  before: string,
  accountId: string,
  accepted: readonly Pick<AuthorityKeys, 'account' | 'hosts'>[],
): Promise<string> {
  const signer = createOperator();
  const strict = { signing_keys: [signer.getPublicKey()], strict_signing_key_usage: true };
  return configuration({
    operator: await encodeOperator('skein', createOperator(), strict),
    signer,
    accountId,
    // Servers with different system accounts keep closing their routes.
    systemId: /^system_account: (\w+)/m.exec(before)?.[1] ?? createAccount().getPublicKey(),
    userSigners: accepted.flatMap((keys) => [
      pairOf(keys.account).getPublicKey(),
      hostSignerOf(keys, hostPermissions),
    ]),
  });
}

/** Whether a server with this configuration may pass a request to all services on to a host. */
export function listsHosts(configured: string, accountId: string): boolean {
  const jwt = new RegExp(`${accountId}: ([\\w.-]+)`).exec(configured)?.[1];
  if (jwt === undefined) return true;
  const { signing_keys: signers = [] } = decode<Account>(jwt).nats;
  return signers
    .flatMap((signer) => (typeof signer === 'string' ? [] : (signer.template.sub?.allow ?? [])))
    .some((subject) => toAllServices.includes(subject));
}

interface Trust {
  /** Its JWT. */
  readonly operator: string;
  /** Signs the accounts. */
  readonly signer: KeyPair;
  readonly accountId: string;
  readonly systemId: string;
  readonly userSigners: (string | ReturnType<typeof hostSignerOf>)[];
}

async function configuration(trust: Trust): Promise<string> {
  const { operator, signer, accountId, systemId, userSigners } = trust;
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
  const payload = { limits, signing_keys: userSigners };
  const preloaded = [
    `${accountId}: ${await encodeAccount('skein', fromPublic(accountId), payload, { signer })}`,
    // Without one, a server forgets its built-in system account at a reload, and 2.10 keeps closing that account's routes.
    `${systemId}: ${await encodeAccount('system', fromPublic(systemId), {}, { signer })}`,
  ];
  return [
    `operator: ${operator}`,
    'resolver: MEMORY',
    `system_account: ${systemId}`,
    `resolver_preload: { ${preloaded.join(', ')} }`,
    '',
  ].join('\n');
}

async function credentialsFile(
  keys: SigningKeys,
  user: { readonly name: string; readonly key: KeyPair; readonly permissions: Permissions },
  validity: { readonly exp?: number } = {},
): Promise<string> {
  const { name, key, permissions } = user;
  const signer = pairOf(keys.account);
  const limits = limitsOf(permissions);
  const jwt = await (keys.accountId === undefined
    ? encodeUser(name, key, signer, limits, validity)
    : encodeUser(name, key, fromPublic(keys.accountId), limits, { ...validity, signer }));
  return new TextDecoder().decode(fmtCreds(jwt, key));
}

/** The credentials file for a service, for people or for joining hosts. Never expires. */
export const userCredentials = (
  keys: SigningKeys & Pick<AuthorityKeys, 'users'>,
  name: UserName,
): Promise<string> =>
  credentialsFile(keys, {
    name,
    key: pairOf(keys.users[name]),
    permissions: userPermissions[name],
  });

/** A credentials file with a new key, for a person who only reads. It can't be revoked, so it ends at `expiresAt` (wall clock). */
export const viewerCredentials = (
  keys: SigningKeys,
  permissions: Permissions,
  expiresAt: number,
): Promise<string> =>
  credentialsFile(
    keys,
    { name: 'viewer', key: createUser(), permissions },
    { exp: Math.ceil(expiresAt / 1_000) },
  );

export interface HostSigning {
  /** Seed of the key that signs hosts. */
  readonly seed: string;
  /** Public key of the account that hosts belong to. */
  readonly account: string;
  readonly ttlMs: number;
}

export const hostSigningOf = (
  keys: SigningKeys & Pick<AuthorityKeys, 'hosts'>,
  ttlMs: number,
): HostSigning => ({
  seed: keys.hosts,
  account: accountIdOf(keys),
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
