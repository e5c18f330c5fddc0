// The fault by which `doctor` names the containers that have learned too many addresses. Pure.

import { hostNames, type ShareEndpoint } from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import { givenNames, policyLimits } from '@skein/share';

export function domainLimitFaults(limited: readonly ShareEndpoint[]): Fault[] {
  if (limited.length === 0) return [];
  const { learnedOfEndpoint, patternsOfAddress } = policyLimits;
  const names = hostNames(limited.map((endpoint) => givenNames(endpoint)));
  const addresses = learnedOfEndpoint.toLocaleString('en');
  return [fault('domain_limit_reached', { addresses, rules: patternsOfAddress, names })];
}
