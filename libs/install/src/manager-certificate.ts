// The certificate of a manager.

import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { createServerCertificate, type CertificateAndKey } from '@skein/authority';
import type { ManagerSecrets } from './cluster-keys';
import { certifiedAs, type Manager } from './host-description';
import type { HostSetup } from './host-files';

interface Certified extends Manager {
  readonly publicAddress?: string | undefined;
  readonly dnsName?: string | undefined;
}

const addressesOf = ({ address, publicAddress, dnsName, otherAddresses }: Certified): string[] =>
  [address, publicAddress ?? [], dnsName ?? [], otherAddresses ?? []].flat();

/** For NATS and the gateway of a manager. With the whole chain, since a host that joins knows only the fingerprint of the root. */
export async function managerCertificate(
  { issuer }: Pick<ManagerSecrets, 'issuer'>,
  ca: string,
  manager: Certified,
  nowMs: number,
): Promise<CertificateAndKey> {
  const names = [manager.id, ...addressesOf(manager), 'localhost', '127.0.0.1'];
  const { certificate, key } = await createServerCertificate(issuer, { names, nowMs });
  return { certificate: [...new Set([certificate, issuer.certificate, ca])].join(''), key };
}

/** With a new certificate if the manager's own lacks its address or its name. */
export async function certified(setup: HostSetup, nowMs: number): Promise<HostSetup> {
  const { host, access, manager } = setup;
  if (manager === undefined) return setup;
  const own = new X509Certificate(manager.certificate.certificate);
  const has = (name: string): boolean =>
    (isIP(name) === 0 ? own.checkHost(name) : own.checkIP(name)) !== undefined;
  if (addressesOf(certifiedAs(host)).every(has)) return setup;
  const { secrets } = manager;
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), nowMs);
  return { ...setup, manager: { ...manager, certificate } };
}
