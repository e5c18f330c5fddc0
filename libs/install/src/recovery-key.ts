// The recovery key of a cluster, and the keys that backups carry. The cluster has only its public half, so managers can encrypt, and only
// the operator can decrypt. X25519 with a new key for each backup, HKDF-SHA-256 and AES-256-GCM.

import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { SealedKeys } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import type { ClusterAccess, ManagerSecrets } from './cluster-keys';
import type { HostDescription } from './host-description';

/** All that a bare machine needs besides the store. */
export interface BackupKeys {
  /** The manager that wrote the backup. */
  readonly host: HostDescription;
  readonly access: ClusterAccess;
  readonly secrets: ManagerSecrets;
}

export interface RecoveryKey {
  /** What the operator keeps. It contains the id, which also shows a typing mistake. */
  readonly text: string;
  readonly id: string;
  /** In base64url. */
  readonly publicKey: string;
}

const keyPattern = /skein-recovery-([0-9a-f]{8})-([0-9a-f]{64})/;
/** PKCS #8 for X25519, up to the 32 bytes of the key. */
const privateKeyHead = Buffer.from('302e020100300506032b656e04220420', 'hex');
const lengths = { secret: 32, key: 32, nonce: 12, tag: 16 };

const privateKeyOf = (secret: Buffer): KeyObject =>
  createPrivateKey({ key: Buffer.concat([privateKeyHead, secret]), format: 'der', type: 'pkcs8' });
const publicHalfOf = (key: KeyObject): string =>
  createPublicKey(key).export({ format: 'jwk' }).x ?? '';

export const recoveryKeyIdOf = (publicKey: string): string =>
  createHash('sha256').update(publicKey).digest('hex').slice(0, 8);

/** Returns the key with this id from a text that has several. */
export const recoveryKeyIn = (text: string, id: string): string | undefined =>
  text.matchAll(new RegExp(keyPattern, 'g')).find(([, own]) => own === id)?.[0];

export function createRecoveryKey(secret = randomBytes(lengths.secret)): RecoveryKey {
  const publicKey = publicHalfOf(privateKeyOf(secret));
  const id = recoveryKeyIdOf(publicKey);
  return { text: `skein-recovery-${id}-${secret.toString('hex')}`, id, publicKey };
}

/** Key and nonce. Each pair encrypts one message. */
function cipherFor(privateKey: KeyObject, other: string, sender: string, recipient: string) {
  const jwk = { kty: 'OKP', crv: 'X25519', x: other };
  const publicKey = createPublicKey({ key: jwk, format: 'jwk' });
  const shared = diffieHellman({ privateKey, publicKey });
  const length = lengths.key + lengths.nonce;
  const bytes = Buffer.from(hkdfSync('sha256', shared, sender + recipient, 'skein backup', length));
  return ['aes-256-gcm', bytes.subarray(0, lengths.key), bytes.subarray(lengths.key)] as const;
}

/** `boundTo`: the data opens only together with this text. */
export function seal(data: Uint8Array, publicKey: string, boundTo: string): SealedKeys {
  const own = privateKeyOf(randomBytes(lengths.secret));
  const sender = publicHalfOf(own);
  const cipher = createCipheriv(...cipherFor(own, publicKey, sender, publicKey));
  cipher.setAAD(Buffer.from(boundTo));
  const sealed = Buffer.concat([cipher.update(data), cipher.final(), cipher.getAuthTag()]);
  return { recoveryKeyId: recoveryKeyIdOf(publicKey), sender, data: sealed.toString('base64url') };
}

/** `given`: text with the recovery key in it, which a terminal or a mail may have wrapped. */
export function unseal(sealed: SealedKeys, given: string, boundTo: string): Buffer {
  const refusal = (message: string): SkeinError =>
    new SkeinError('invalid_request', message, { field: 'recovery-key-file' });
  const [, id, hex = ''] = keyPattern.exec(given.replace(/\s/g, '').toLowerCase()) ?? [];
  const secret = Buffer.from(hex, 'hex');
  if (id === undefined || createRecoveryKey(secret).id !== id)
    throw refusal('The recovery key is incomplete or changed; it begins with skein-recovery-');
  if (id !== sealed.recoveryKeyId)
    throw refusal(`This is recovery key ${id}, but the backup needs ${sealed.recoveryKeyId}`);
  try {
    const own = privateKeyOf(secret);
    const { sender } = sealed;
    const data = Buffer.from(sealed.data, 'base64url');
    const options = { authTagLength: lengths.tag };
    const cipher = createDecipheriv(...cipherFor(own, sender, sender, publicHalfOf(own)), options);
    cipher.setAAD(Buffer.from(boundTo)).setAuthTag(data.subarray(-lengths.tag));
    return Buffer.concat([cipher.update(data.subarray(0, -lengths.tag)), cipher.final()]);
  } catch (cause) {
    const message = 'Backup file is damaged: its keys or its state have been changed';
    throw new SkeinError('backup_damaged', message, { cause });
  }
}

/** `checksum`: of the backup's state. The keys open only with it, so nobody can put another state beside them. */
export function sealKeys(keys: BackupKeys, publicKey: string, checksum: string): SealedKeys {
  // Compressed, since readers limit the length of the backup's last line.
  return seal(gzipSync(JSON.stringify(keys)), publicKey, checksum);
}

export function openKeys(sealed: SealedKeys, given: string, checksum: string): BackupKeys {
  return JSON.parse(gunzipSync(unseal(sealed, given, checksum)).toString()) as BackupKeys;
}
