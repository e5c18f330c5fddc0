// The faults by which `doctor` and `status` name the containers that could not start. Pure.

import { listed } from '@skein/basics';
import { noNetwork } from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import type { DownContainer } from './start-plan';

/** A fault is shown in one line. */
const maxNamed = 10;
const maxErrorLength = 200;
/** Each heartbeat carries the list. */
const maxListed = 500;

export function startFaults(containers: readonly DownContainer[]): Fault[] {
  const down = containers.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return (['waiting', 'left', 'failed'] as const).flatMap((state) => {
    const found = down.filter((container) => container.state === state);
    const [first] = found;
    if (first === undefined) return [];
    const names = found.slice(0, maxListed).map(({ name }) => name);
    return { ...faultOf(first, found), containers: names };
  });
}

function faultOf(first: DownContainer, all: readonly DownContainer[]): Fault {
  if (first.state === 'left') {
    const reasons = listed(
      all.map(({ name, reason }) => `${name} (${reason})`),
      maxNamed,
    );
    return fault('start_failed.left', { names: reasons });
  }
  const names = listed(
    all.map(({ name }) => name),
    maxNamed,
  );
  if (first.state === 'waiting')
    return fault('host_drained.waiting', { names }, { vni: noNetwork, code: 'host_draining' });
  const error = first.reason
    ?.replace(/^.*\bremote: |: see 'skein doctor'.*|\. (To|For) .*/g, '')
    .slice(0, maxErrorLength);
  return fault('start_failed.failed', { names, first: first.name, error: error ?? 'unknown' });
}
