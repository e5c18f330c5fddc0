// TLS certificates for NATS servers, signed by a certificate authority of the cluster. The X.509 library is loaded at the first
// certificate: most programs that use this library only sign JWTs.

import type { CertificateAndKey } from './x509';
export type { CertificateAndKey } from './x509';

/** `nowMs`: wall clock. */
export async function createCertificateAuthority(nowMs: number): Promise<CertificateAndKey> {
  return (await import('./x509')).createCertificateAuthority(nowMs);
}

/** A certificate that signs those of servers, so that the key of the root can be offline. */
export async function createIssuer(
  root: CertificateAndKey,
  nowMs: number,
): Promise<CertificateAndKey> {
  return (await import('./x509')).createIssuer(root, nowMs);
}

/** `names`: host names and addresses that clients connect to. Servers use the same certificate as clients of each other. */
export async function createServerCertificate(
  authority: CertificateAndKey,
  options: { readonly names: readonly string[]; readonly nowMs: number },
): Promise<CertificateAndKey> {
  return (await import('./x509')).createServerCertificate(authority, options);
}

/** The issuer as a root of its own, with the same name and key. Managers that each make one accept each other's certificates. */
export async function signIssuerItself(
  issuer: CertificateAndKey,
  nowMs: number,
): Promise<CertificateAndKey> {
  return (await import('./x509')).signIssuerItself(issuer, nowMs);
}
