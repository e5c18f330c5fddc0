// The check of `skein doctor` for Docker containers whose `-p` has given them a second address.

import type { EndpointView, NetworkView } from '@skein/contracts';
import { runtimePortsLabel } from '@skein/share';
import { finding, type Finding } from './finding';

const maxNames = 10;

export function mappedPortFindings(
  network: Pick<NetworkView, 'name' | 'confined' | 'internal' | 'outbound' | 'policy'>,
  endpoints: readonly Pick<EndpointView, 'name' | 'shared' | 'labels' | 'container'>[],
): Finding[] {
  // Under deny, the check of the policy names the same command, and the rules that it needs first.
  if (network.confined || network.internal || network.policy === 'deny') return [];
  const mapping = endpoints
    .filter(({ container, labels }) => container?.runtime === 'docker' && labels[runtimePortsLabel])
    .map(({ name, shared }) => shared?.name ?? name);
  if (mapping.length === 0) return [];
  const names = mapping.slice(0, maxNames).join(', ');
  const more = mapping.length > maxNames ? ` and ${mapping.length - maxNames} more` : '';
  const flags = network.outbound ? '--confined' : '--confined --outbound';
  const detail =
    `Containers with -p (${names}${more}) have their default route and their mapped ports at an address of Docker's bridge. ` +
    `Software that advertises its address, or listens only on its name, fails there. Run \`skein network update ${network.name} ${flags}\``;
  return [finding(`network ${network.name}`, 'warning', detail)];
}
