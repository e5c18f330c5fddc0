// Flows in words, the same for the command line and the page.

import type { FlowCoverage } from '@skein/contracts';
import type { Flow } from '@skein/share';

export function verdictText(flow: Flow): string {
  const via = flow.viaHosts ? `, via ${flow.viaHosts.join(' or ')}` : '';
  return `${judgementText(flow)}${via}`;
}

function judgementText({ verdict, rule }: Flow): string {
  if (verdict === 'audited') return 'would be denied';
  if (rule === undefined) return verdict;
  return verdict === 'denied' ? `denied, now allowed by ${rule}` : `allowed by ${rule}`;
}

/** Why flows may be missing. */
export function coverageWarnings({ silent, restarted, missed }: FlowCoverage): string[] {
  return [
    ...(silent.length > 0 ? [`no answer from ${silent.join(', ')}: flows are missing`] : []),
    ...(restarted.length > 0
      ? [`the agent has restarted on ${restarted.join(', ')}: earlier flows are missing`]
      : []),
    ...(missed > 0 ? [`too many different flows: ${missed} are not listed`] : []),
  ];
}

/** `key`: a selector of a rule. */
export function unmatchedText(key: string): string {
  const dotted = /^service=([^,]+\.[a-z]+)$/.exec(key)?.[1];
  return `${key} matches no endpoint now${dotted ? `; for a domain name, write domain=${dotted}` : ''}`;
}
