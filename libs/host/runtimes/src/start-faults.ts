// The faults by which `doctor` and `status` name the containers that could not start. Pure.

import { noNetwork, type AgentFault } from '@skein/contracts';
import type { RuntimePlugin } from './runtime-plugin';

/** A fault is shown in one line. */
const maxNamed = 10;
const maxErrorLength = 200;

export function startFaults(plugins: readonly RuntimePlugin[]): AgentFault[] {
  const waiting = plugins.flatMap((plugin) => plugin.waiting ?? []).sort();
  const errors = new Map(plugins.flatMap((plugin) => [...(plugin.failed ?? [])]));
  const failed = [...errors.keys()].sort();
  const [first] = failed;
  const faults: AgentFault[] = [];
  if (waiting.length > 0) {
    const message = `These containers start when the drain ends: ${listOf(waiting)}`;
    faults.push({ vni: noNetwork, code: 'host_draining', message });
  }
  if (first !== undefined) {
    const error = errors
      .get(first)
      ?.replace(/^.*\bremote: |: see 'skein doctor'.*/g, '')
      .slice(0, maxErrorLength);
    const message = `These containers are down, since they got no network: ${listOf(failed)}. The error of ${first}: ${error}`;
    faults.push({ vni: noNetwork, code: 'start_failed', message });
  }
  return faults;
}

function listOf(names: readonly string[]): string {
  const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : '';
  return `${names.slice(0, maxNamed).join(', ')}${more}`;
}
