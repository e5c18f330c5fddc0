// Starts the resolver's process, which the agent then feeds with the names of its share.

import type { HostState } from '@skein/agent';
import { NameFeed } from '@skein/resolver';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { domainLimitFaults } from './domain-limit';

export function namesPart(
  config: HostAgentConfig,
  { current, logger }: HostState,
): HostPart & { names: NameFeed } {
  const names = new NameFeed(config, logger);
  return {
    names,
    open: () => names.start(),
    stop: () => names.stop(),
    faults: () =>
      domainLimitFaults(names.process.limited.flatMap((id) => current.endpoint(id) ?? [])),
  };
}
