// Renews what a manager can sign without the root keys: its certificate, and the credentials of its services.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { signIssuerItself, userCredentials, userNames } from '@skein/authority';
import { SkeinError } from '@skein/errors';
import type { ManagerSecrets } from './cluster-keys';
import { certifiedAs } from './host-description';
import type { HostSetup } from './host-files';
import { managerCertificate } from './manager-certificate';

/** Long enough to notice and correct a renewal that fails. */
export const renewBeforeMs = 90 * 86_400_000;

const expiryOf = (certificate: string): number =>
  Date.parse(new X509Certificate(certificate).validTo);

/** Keeps what is still right, so that no service restarts without a reason. */
export async function renewed(setup: HostSetup, nowMs: number): Promise<HostSetup> {
  const { host, manager } = setup;
  if (manager === undefined) return setup;
  const { access = setup.access } = manager.secrets;
  const secrets = await signedAgain(manager.secrets);
  const own = new X509Certificate(manager.certificate.certificate);
  const isRight =
    expiryOf(manager.certificate.certificate) - nowMs > renewBeforeMs &&
    Date.parse(own.validFrom) <= nowMs &&
    // A renewal may have been killed between the two files.
    own.checkPrivateKey(createPrivateKey(manager.certificate.key)) &&
    own.verify(new X509Certificate(secrets.issuer.certificate).publicKey);
  const certificate = isRight
    ? manager.certificate
    : await managerCertificate(secrets, access.ca, certifiedAs(host), nowMs);
  return { host, access, manager: { secrets, certificate } };
}

/**
 * For a cluster whose authority has expired. The root keys may be gone, and no manager reaches another, but all have the issuer's key. Only
 * a command calls this: a clock that is wrong must not lock the workers out.
 */
export async function withRenewedAuthority(
  setup: HostSetup & { readonly manager: NonNullable<HostSetup['manager']> },
  nowMs: number,
): Promise<HostSetup> {
  const { host, manager } = setup;
  const { access: before = setup.access, issuer: former } = manager.secrets;
  const isExpired = expiryOf(before.ca) <= nowMs;
  // A run that was interrupted has left the issuer as the root.
  if (!isExpired && before.ca !== former.certificate) {
    const hint = 'To replace it, run: skein cluster rotate-secrets --all';
    throw new SkeinError('invalid_request', 'The certificate authority has not expired', { hint });
  }
  const issuer = isExpired ? await signIssuerItself(former, nowMs) : former;
  const access = { ...before, ca: issuer.certificate };
  const secrets = { ...manager.secrets, issuer, access };
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), nowMs);
  return { host, access, manager: { secrets, certificate } };
}

/** A new release may give a service other permissions. */
async function signedAgain(secrets: ManagerSecrets): Promise<ManagerSecrets> {
  const signed = { ...secrets.signed };
  for (const user of userNames) {
    const fresh = await userCredentials(secrets.keys, user);
    if (permissionsIn(fresh) !== permissionsIn(signed[`${user}.creds`] ?? ''))
      signed[`${user}.creds`] = fresh;
  }
  return { ...secrets, signed };
}

function permissionsIn(credentials: string): string | undefined {
  const [, payload] = /^[\w-]+\.([\w-]+)\.[\w-]+$/m.exec(credentials) ?? [];
  if (payload === undefined) return undefined;
  const { nats } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as { nats: unknown };
  return JSON.stringify(nats);
}
