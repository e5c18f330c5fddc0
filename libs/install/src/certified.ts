// Keeps the certificate of a manager in line with its address and its name.

import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { certifiedAs } from './host-description';
import type { HostSetup } from './host-files';
import { addressesOf, managerCertificate } from './manager-certificate';

/** With a new certificate if the manager's own lacks its address or its name. */
export async function certified(setup: HostSetup, nowMs: number): Promise<HostSetup> {
  const { host, access, manager } = setup;
  if (manager === undefined) return setup;
  const own = new X509Certificate(manager.certificate.certificate);
  const has = (name: string): boolean =>
    (isIP(name) === 0 ? own.checkHost(name) : own.checkIP(name)) !== undefined;
  if (addressesOf(certifiedAs(host)).every(has)) return setup;
  const certificate = await managerCertificate(
    manager.secrets,
    access.ca,
    certifiedAs(host),
    nowMs,
  );
  return { ...setup, manager: { ...manager, certificate } };
}
