// The check of `skein doctor` for the certificates that this machine trusts. Pure.

import { X509Certificate } from 'node:crypto';
import { ofCluster, raise, timeText } from '@skein/problems';
import { findingOf, type Finding } from './finding';

const yearMs = 365 * 86_400_000;

/** `ca` has two certificates while the secrets are replaced. */
export function authorityFindings(ca: string | undefined, nowMs: number): Finding[] {
  const certificates =
    ca?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const endMs = Math.max(
    ...certificates.map((certificate) => Date.parse(new X509Certificate(certificate).validTo)),
  );
  if (certificates.length === 0 || endMs - nowMs > yearMs) return [];
  const id = endMs > nowMs ? 'authority_expires' : 'authority_expired';
  return [findingOf(raise(id, ofCluster, { end: timeText(endMs) }))];
}
