// The cluster's keys for NATS: operator, account, the key that signs hosts, and one key per user. Anyone with a seed
// can use that key, so store seeds in files that only their owner can read.

import { createHmac } from 'node:crypto';
import {
  createAccount,
  createOperator,
  createUser,
  fromPublic,
  Prefix,
  type KeyPair,
} from '@nats-io/nkeys';
import { succeeds, tryOr } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { nativeKeyPair } from './key-pair';
import { seedText } from './key-text';
import { userNames, type UserName } from './permissions';

export interface AuthorityKeys {
  /** Signs the account. Not needed while the cluster runs. */
  readonly operator: string;
  /** Signs services and people. Not needed while the cluster runs. */
  readonly account: string;
  /**
   * The public key that names the account, once `account` has been replaced. The name must stay, because a client hears only those of its
   * own account.
   */
  readonly accountId?: string;
  /** Used by the registry. It can sign only hosts, which get a host's permissions. */
  readonly hosts: string;
  readonly users: Readonly<Record<UserName, string>>;
}

const text = new TextDecoder();
const bytes = new TextEncoder();

export const seedOf = (pair: KeyPair): string => text.decode(pair.getSeed());
export const pairOf = (seed: string): KeyPair => nativeKeyPair(bytes.encode(seed.trim()));

/** NATS' own account, which has no users. Derived, so that all servers have the same one without another stored key. */
export function systemAccountOf(operator: string): KeyPair {
  const raw = createHmac('sha256', operator.trim()).update('system account').digest();
  return pairOf(seedText(Prefix.Account, raw));
}

export function createAuthorityKeys(): AuthorityKeys {
  const users = userNames.map((name) => [name, seedOf(createUser())] as const);
  return {
    operator: seedOf(createOperator()),
    account: seedOf(createAccount()),
    hosts: seedOf(createAccount()),
    users: Object.fromEntries(users) as Record<UserName, string>,
  };
}

/** A host's own key, created on the host. */
export function createHostKey(): { readonly seed: Uint8Array; readonly publicKey: string } {
  const seed = createUser().getSeed();
  return { seed, publicKey: publicKeyOf(seed) };
}

export function publicKeyOf(seed: Uint8Array): string {
  return nativeKeyPair(seed).getPublicKey();
}

/** In base64. */
export const signText = (seed: string, message: string): string =>
  Buffer.from(pairOf(seed).sign(bytes.encode(message))).toString('base64');

/** False also for a malformed key or signature. */
export function isSignedBy(publicKey: string, message: string, signature: string): boolean {
  const signed = Buffer.from(signature, 'base64');
  return tryOr(() => fromPublic(publicKey).verify(bytes.encode(message), signed), false);
}

const seedPrefixes = { operator: 'SO', account: 'SA', user: 'SU' } as const;

/** Whether the value is a private key of this kind, with the right checksum. */
export function isSeed(kind: keyof typeof seedPrefixes, seed: unknown): boolean {
  if (typeof seed !== 'string' || !seed.trim().startsWith(seedPrefixes[kind])) return false;
  return succeeds(() => pairOf(seed));
}

/** Throws `invalid_request` for text whose checksum is wrong. */
export function userKeyOf(publicKey: string): KeyPair {
  try {
    return fromPublic(publicKey);
  } catch (cause) {
    const message = "Field 'publicKey': invalid checksum";
    throw new SkeinError('invalid_request', message, { field: 'publicKey', cause });
  }
}
