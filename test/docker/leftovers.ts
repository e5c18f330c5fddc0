// Kills runtimes and containers on h3, so that endpoints of the network `lost` stay behind. The agent takes up to a minute to release them.

import { expect } from '@jest/globals';
import type { DockerStack } from '@skein/harness';
import { InterruptedCalls } from './interrupted-calls';
import { forEach, unawaited } from './runtime-steps';
import {
  engineRuntimes,
  exceptSwarm,
  runtimeNames,
  scriptRuntimes,
  type HostRuntimes,
  type RuntimeName,
} from './runtimes';

/** Kills an engine before it learns the addresses of its containers. The containers of other runtimes die unreported. */
export async function killUnreported(docker: DockerStack, onH3: HostRuntimes): Promise<void> {
  const { control } = docker.stack.cluster;
  const start = (runtime: RuntimeName): Promise<unknown> =>
    onH3[runtime].start({ name: `lost-${runtime}`, network: 'lost' });
  expect(await forEach(scriptRuntimes, start).start()).toEqual([]);
  await new InterruptedCalls(docker.stack, 'h3').killBeforeEngineAnswers(
    ['IpamDriver.RequestAddress'],
    unawaited(forEach(engineRuntimes, start)),
    () => control.call('kill', { process: 'engine-h3' }),
  );
  expect(await docker.usedAddresses('lost')).toBeGreaterThanOrEqual(runtimeNames.length);
  const crashes = forEach(scriptRuntimes, (runtime) => onH3[runtime].crash?.(`lost-${runtime}`));
  expect(await crashes.start()).toEqual([]);
  await onH3.swarm.remove('lost-swarm');
  await control.call('start', { process: 'engine-h3' });
}

/** Kills each runtime while it waits for an attach. The agent and the plugin's scripts keep running. */
export async function killDuringAttach(docker: DockerStack, onH3: HostRuntimes): Promise<void> {
  const { control } = docker.stack.cluster;
  const interrupted = new InterruptedCalls(docker.stack, 'h3');
  const starts = forEach(exceptSwarm, (runtime) =>
    onH3[runtime].start({ name: `killed-${runtime}`, network: 'lost' }),
  );
  await interrupted.beforeCommit('attach-own', unawaited(starts), () =>
    interrupted.killRuntimes({ withScripts: false }),
  );
  await onH3.netavark.crash?.('killed-netavark');
  await control.call('start', { process: 'engine-h3' });
}

/** Kills Docker while it moves an interface into a container, and out of another. */
export async function killDuringJoinAndLeave(
  docker: DockerStack,
  onH3: HostRuntimes,
): Promise<void> {
  const { control } = docker.stack.cluster;
  const killDuring = async (method: string, step: () => Promise<unknown>): Promise<void> => {
    await new InterruptedCalls(docker.stack, 'h3').killBeforeEngineAnswers(
      [method],
      unawaited(forEach(['docker'], step)),
      () => control.call('kill', { process: 'engine-h3' }),
    );
    await control.call('start', { process: 'engine-h3' });
  };
  await killDuring('NetworkDriver.Join', () =>
    onH3.docker.start({ name: 'joining', network: 'lost' }),
  );
  await onH3.docker.start({ name: 'leaving', network: 'lost' });
  await killDuring('NetworkDriver.Leave', () => docker.engines.h3.run('kill', 'leaving'));
}
