// Starts the resolver's process, which the agent then feeds with the names of its share.

import type { HostState } from '@skein/agent';
import { stoppedContainers } from '@skein/names';
import { NameFeed } from '@skein/resolver';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { domainLimitFaults } from './domain-limit';

/** Meanwhile, the resolver itself remembers the names of a container that has just ended. */
const stoppedAfterMs = 1_000;

export function namesPart(
  config: HostAgentConfig,
  { committed, current, time, logger }: HostState,
): HostPart & { names: NameFeed } {
  const names = new NameFeed(config, logger);
  let started: Promise<void> | undefined;
  let cancel: (() => void) | undefined;
  const tellStopped = (): void => {
    cancel = undefined;
    names.keepStopped(stoppedContainers(committed.share, current));
  };
  return {
    names,
    // Docker need not wait for it, since no container gets an address before all parts have started.
    beforeRuntimesStart: () => void (started = names.start()),
    start: () => started,
    stop: () => {
      cancel?.();
      names.stop();
    },
    shareChanged: () => void (cancel ??= time.after(stoppedAfterMs, tellStopped)),
    problems: () =>
      domainLimitFaults(names.process.limited.flatMap((id) => current.endpoint(id) ?? [])),
  };
}
