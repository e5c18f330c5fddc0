// The certificate of a manager.

import { createServerCertificate, type CertificateAndKey } from '@skein/authority';
import type { Manager } from './host-description';

interface Certified extends Manager {
  readonly publicAddress?: string | undefined;
  readonly dnsName?: string | undefined;
}

export const addressesOf = ({ address, publicAddress, dnsName }: Certified): string[] =>
  [address, publicAddress ?? [], dnsName ?? []].flat();

/** For NATS and the gateway of a manager. With the whole chain, since a host that joins knows only the fingerprint of the root. */
export async function managerCertificate(
  { issuer }: { readonly issuer: CertificateAndKey },
  ca: string,
  manager: Certified,
  nowMs: number,
): Promise<CertificateAndKey> {
  const names = [manager.id, ...addressesOf(manager), 'localhost', '127.0.0.1'];
  const { certificate, key } = await createServerCertificate(issuer, { names, nowMs });
  return { certificate: [...new Set([certificate, issuer.certificate, ca])].join(''), key };
}
