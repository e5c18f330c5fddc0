// The certificate of a manager.

import { createServerCertificate, type CertificateAndKey } from '@skein/authority';
import type { ManagerSecrets } from './cluster-keys';
import type { Manager } from './host-description';

/** For NATS and the gateway of a manager. With the whole chain, since a host that joins knows only the fingerprint of the root. */
export async function managerCertificate(
  { issuer }: Pick<ManagerSecrets, 'issuer'>,
  ca: string,
  { id, address, publicAddress }: Manager & { readonly publicAddress?: string | undefined },
  nowMs: number,
): Promise<CertificateAndKey> {
  const names = [id, address, publicAddress ?? [], 'localhost', '127.0.0.1'].flat();
  const { certificate, key } = await createServerCertificate(issuer, { names, nowMs });
  return { certificate: [...new Set([certificate, issuer.certificate, ca])].join(''), key };
}
