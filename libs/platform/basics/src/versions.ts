// The order of semantic versions, such as those of Skein and nats-server.

import coerce from 'semver/functions/coerce.js';
import compare from 'semver/functions/compare.js';

/** Also reads the versions of kernels, such as `6.6.87.2-microsoft`. */
const semantic = (text: string): string =>
  coerce(text, { includePrerelease: true })?.version ?? '0.0.0';

/** Negative if `one` is older. A build such as `0.8.0-dev.1` is older than its release. */
export function compareVersions(one: string, other: string): number {
  return compare(semantic(one), semantic(other));
}

/** The version of a host. Agents of 0.1.0 report none. */
export const versionOf = (host: { readonly version?: string | undefined }): string =>
  host.version ?? '0.1.0';
