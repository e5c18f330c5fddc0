// The key that encrypts the URLs of alerts in the store.

import { createHmac } from 'node:crypto';

/**
 * It is derived from the cluster's first key for hosts. Whoever replaces that key must keep the
 * result as `alertKey`, or no stored URL could be decrypted.
 */
export function alertKeyOf(keys: { hosts: string; alertKey?: string | undefined }): string {
  return keys.alertKey ?? createHmac('sha256', keys.hosts).update('alerts').digest('base64url');
}
