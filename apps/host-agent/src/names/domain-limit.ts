// The fault by which `doctor` names the containers that have learned too many addresses. Pure.

import { hostNames, noNetwork, type AgentFault, type ShareEndpoint } from '@skein/contracts';
import { policyLimits } from '@skein/share';

export function domainLimitFaults(limited: readonly ShareEndpoint[]): AgentFault[] {
  if (limited.length === 0) return [];
  const { learnedOfEndpoint, patternsOfAddress } = policyLimits;
  const names = hostNames(limited.map((endpoint) => endpoint.given ?? endpoint));
  const limits = `${learnedOfEndpoint.toLocaleString('en')} learned addresses, or of ${patternsOfAddress} domain rules for one address`;
  const message = `These containers have passed the limit of ${limits}, so some of their connections may be refused: ${names}. Allow their servers by a prefix instead`;
  return [{ vni: noNetwork, code: 'domain_limit_reached', message }];
}
