// The keys of a cluster, by who holds them: nobody keeps the root keys, managers have the secrets, and every host has the access.

import { createHash, randomBytes, X509Certificate } from 'node:crypto';
import {
  alertKeyOf,
  createAuthorityKeys,
  createCertificateAuthority,
  createIssuer,
  hostPermissions,
  serverConfiguration,
  userCredentials,
  userNames,
  type AuthorityKeys,
  type CertificateAndKey,
  type Permissions,
} from '@skein/authority';
import type { Enrolment } from '@skein/contracts';

/** All secrets of an authority. */
export interface Keys extends AuthorityKeys {
  /** Admin token for the gateway. */
  readonly adminToken: string;
  readonly joinToken: { readonly id: string; readonly secret: string };
  /** Key in base64 that encrypts the gossip between hosts. */
  readonly gossipKey: string;
  /** Present once the key for hosts has been replaced. See `alertKeyOf`. */
  readonly alertKey?: string | undefined;
  /** The root certificate. */
  readonly certificates: CertificateAndKey;
}

/** Not needed while the cluster runs. */
export type RootKeys = Pick<Keys, 'operator' | 'certificates'>;
/** Up to 0.8.0, `init` left them in this file. */
export const rootKeysName = 'root-keys.json';

export interface ManagerSecrets {
  readonly keys: Omit<Keys, keyof RootKeys>;
  /** Signs the certificates of managers. */
  readonly issuer: CertificateAndKey;
  /** By file name: `nats-authority.conf`, and the credentials of each NATS user. */
  readonly signed: Readonly<Record<string, string>>;
  /** Increases with each rotation. A manager takes the secrets with the highest one. */
  readonly generation?: number;
  /** Present once all secrets have been replaced. The manager's other files then follow it. */
  readonly access?: ClusterAccess;
  /** The stages that remain of a replacement of all secrets. */
  readonly upcoming?: readonly ManagerSecrets[];
}

export type ClusterAccess = Pick<Enrolment, 'ca' | 'joinCredentials' | 'gossipKeys'>;

/**
 * After a renewal of `account`, everything signed with the old key, for services and hosts alike, is invalid as soon as NATS has the new
 * one. Keys of single users can't be renewed, because credentials for the old ones would remain valid.
 */
export const renewable = ['admin-token', 'join-token', 'account'] as const;
export type Renewable = (typeof renewable)[number];

const joinTokenIdBytes = 6;
const clusterIdLength = 12;

export const secret = (): string => randomBytes(32).toString('base64url');

/** Returns the existing keys, with new ones for those that are missing or must be renewed. */
export async function makeKeys(
  known: Partial<Keys>,
  renew: readonly Renewable[],
  nowMs: number,
): Promise<Keys> {
  const fresh = createAuthorityKeys();
  const kept = <Value>(what: Renewable, value: Value | undefined): Value | undefined =>
    renew.includes(what) ? undefined : value;
  const { hosts } = known;
  const alertKey =
    hosts && renew.includes('account') ? alertKeyOf({ ...known, hosts }) : known.alertKey;
  return {
    ...(alertKey === undefined ? {} : { alertKey }),
    operator: known.operator ?? fresh.operator,
    account: kept('account', known.account) ?? fresh.account,
    hosts: kept('account', known.hosts) ?? fresh.hosts,
    users: kept('account', known.users) ?? fresh.users,
    adminToken: kept('admin-token', known.adminToken) ?? secret(),
    joinToken: kept('join-token', known.joinToken) ?? {
      id: randomBytes(joinTokenIdBytes).toString('hex'),
      secret: secret(),
    },
    gossipKey: known.gossipKey ?? randomBytes(32).toString('base64'),
    certificates: known.certificates ?? (await createCertificateAuthority(nowMs)),
  };
}

export async function managerSecretsOf(
  all: Keys,
  issuer: CertificateAndKey,
  ofHosts?: Permissions,
): Promise<ManagerSecrets> {
  const { operator: _operator, certificates: _certificates, ...keys } = all;
  const configuration = { 'nats-authority.conf': await serverConfiguration(all, ofHosts) };
  return { keys, issuer, signed: { ...configuration, ...(await signedCredentials(keys)) } };
}

/** By file name. */
export async function signedCredentials(
  keys: ManagerSecrets['keys'],
): Promise<Record<string, string>> {
  const signed: Record<string, string> = {};
  for (const user of userNames) signed[`${user}.creds`] = await userCredentials(keys, user);
  return signed;
}

export async function createCluster(nowMs: number) {
  const keys = await makeKeys({}, [], nowMs);
  const { operator, certificates } = keys;
  const rootKeys: RootKeys = { operator, certificates };
  const issuer = await createIssuer(certificates, nowMs);
  const secrets = await managerSecretsOf(keys, issuer, hostPermissions);
  const access: ClusterAccess = {
    ca: certificates.certificate,
    joinCredentials: secrets.signed['join.creds'] ?? '',
    gossipKeys: [keys.gossipKey],
  };
  return { rootKeys, secrets, access };
}

/** Of the first certificate. */
export const fingerprintOf = (ca: string): string =>
  createHash('sha256').update(new X509Certificate(ca).raw).digest('hex');

/** From the cluster's first root certificate. The id stays when that is replaced. */
export const clusterIdOf = (ca: string): string => fingerprintOf(ca).slice(0, clusterIdLength);
