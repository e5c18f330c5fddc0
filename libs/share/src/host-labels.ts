// The labels of a host, as selectors name them.

import type { HostFact } from './facts';

/** Before a name, selects by the labels that a host can't give itself. */
const trustedPrefix = 'trusted:';

export function isTrustedKey(key: string): boolean {
  return key.startsWith(trustedPrefix);
}

export function hostLabel(
  host: Pick<HostFact, 'labels' | 'trustedLabels'>,
  key: string,
): string | undefined {
  const isTrusted = isTrustedKey(key);
  const labels = (isTrusted ? host.trustedLabels : host.labels) ?? {};
  const name = isTrusted ? key.slice(trustedPrefix.length) : key;
  return Object.hasOwn(labels, name) ? labels[name] : undefined;
}
