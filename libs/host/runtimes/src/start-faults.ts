// The faults by which `doctor` and `status` name the containers that could not start. Pure.

import { listed } from '@skein/basics';
import { noNetwork, type AgentFault } from '@skein/contracts';
import type { DownContainer, RuntimePlugin } from './runtime-plugin';

/** A fault is shown in one line. */
const maxNamed = 10;
const maxErrorLength = 200;
/** Each heartbeat carries the list. */
const maxListed = 500;

export function startFaults(plugins: readonly RuntimePlugin[]): AgentFault[] {
  const down = plugins.flatMap((plugin) => plugin.down ?? []);
  down.sort((one, other) => (one.name < other.name ? -1 : 1));
  return (['waiting', 'left', 'failed'] as const).flatMap((state) => {
    const found = down.filter((container) => container.state === state);
    const [first] = found;
    if (first === undefined) return [];
    return {
      vni: noNetwork,
      code: state === 'waiting' ? 'host_draining' : 'start_failed',
      message: messageOf(first, found),
      containers: found.slice(0, maxListed).map(({ name }) => name),
    };
  });
}

function messageOf(first: DownContainer, all: readonly DownContainer[]): string {
  if (first.state === 'left') {
    const reasons = listed(
      all.map(({ name, reason }) => `${name} (${reason})`),
      maxNamed,
    );
    return `Skein does not start these containers, so start or remove them yourself: ${reasons}`;
  }
  const names = listed(
    all.map(({ name }) => name),
    maxNamed,
  );
  if (first.state === 'waiting') return `These containers start when the drain ends: ${names}`;
  const error = first.reason
    ?.replace(/^.*\bremote: |: see 'skein doctor'.*/g, '')
    .slice(0, maxErrorLength);
  return `These containers are down, since they got no network: ${names}. The error of ${first.name}: ${error}`;
}
