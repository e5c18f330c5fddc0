// Renews what a manager can sign without the root keys: its certificate, and the credentials of its services.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { userCredentials, userNames } from '@skein/authority';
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
  const [, claims] = /^[\w-]+\.([\w-]+)\.[\w-]+$/m.exec(credentials) ?? [];
  if (claims === undefined) return undefined;
  const { nats } = JSON.parse(Buffer.from(claims, 'base64url').toString()) as { nats: unknown };
  return JSON.stringify(nats);
}
