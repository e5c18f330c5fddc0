// Plans the receivers of alerts. No step shows a URL.

import type { AlertView } from '@skein/contracts';
import { urlDigestOf } from '../alert/url-digest';
import type { Configuration } from './file-format';
import { stepFor, type Draft } from './step';

const kindOf = ({ isHeartbeat }: { readonly isHeartbeat: boolean }): string =>
  isHeartbeat ? 'heartbeat' : 'webhook';

export function planAlerts(has: readonly AlertView[], wanted: Configuration['alerts']): Draft[] {
  if (wanted === undefined) return [];
  const removals = has
    .filter(({ name }) => !wanted.has(name))
    .flatMap(({ name, ...alert }) => {
      const change = { kind: 'alert', name, from: kindOf(alert) } as const;
      return stepFor('cluster', [change], { kind: 'remove alert', alert: name });
    });
  const others = [...wanted].flatMap(([name, alert]) => {
    const before = has.find((known) => known.name === name);
    // Only an admin gets the digest. For others, a URL counts as unchanged.
    const hasOtherUrl = (before?.urlDigest ?? urlDigestOf(alert.url)) !== urlDigestOf(alert.url);
    const [from, to] = [before && kindOf(before), kindOf(alert)];
    if (from === to && !hasOtherUrl) return [];
    const change = {
      kind: 'alert',
      name,
      from,
      to: hasOtherUrl ? `${to} at another URL` : to,
    } as const;
    return stepFor('cluster', [change], {
      kind: 'set alert',
      alert: name,
      spec: { name, ...alert },
    });
  });
  return [...removals, ...others];
}
