// Random secrets, digests and signatures for hosts that join. Separate from the tokens and the store.

import { createHash, randomBytes } from 'node:crypto';
import { isSeed, signHost } from '@skein/authority';
import { fileError, readValue } from '@skein/machine';
import type { HostSigner } from '@skein/registry';
import type { Time } from '@skein/basics';
import type { RegistryConfig } from '../registry.config';

const secretBytes = 32;

/** Undefined if no signing key is configured. Throws if its file contains none. */
export function hostSignerOf(
  config: RegistryConfig,
  time: Pick<Time, 'wallMs'>,
): HostSigner | undefined {
  const { hostSigningKey, natsAccount, credentialTtlMs: ttlMs } = config;
  if (hostSigningKey === undefined || natsAccount === undefined) return undefined;
  const seed = readValue(hostSigningKey, 'SKEIN_HOST_SIGNING_KEY');
  if (!isSeed('account', seed)) {
    const reason = 'is not the signing key from `skein authority create`';
    throw fileError(hostSigningKey, 'SKEIN_HOST_SIGNING_KEY', reason);
  }
  const signing = { seed, account: natsAccount, ttlMs };
  return {
    newSecret: () => randomBytes(secretBytes).toString('base64url'),
    digest: (secret) => createHash('sha256').update(secret).digest('hex'),
    sign: async (host) => ({
      jwt: await signHost(signing, { ...host, nowMs: time.wallMs() }),
      ttlMs,
    }),
  };
}
