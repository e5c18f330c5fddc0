// Reads from the names and labels of a container which service it belongs to.

import type { EndpointFact } from '../facts';
import { composeLabel, isOneOff } from './compose-labels';
import { allHosts } from './placement';
import type { Claim } from './placement-schema';
import { plainNameOf, projectNameOf, stackLabel } from './projects';
import { hostsOfServiceLabel, parseSwitch, spreadLabel, userLabel } from './service-labels';

const swarmTaskLabel = 'com.docker.swarm.task.id';

export type Claimant = Pick<EndpointFact, 'name' | 'service' | 'labels'> &
  Partial<Pick<EndpointFact, 'shared' | 'engine' | 'container'>> & {
    readonly aliases?: readonly string[] | undefined;
  };

/**
 * Undefined if the rule does not apply: to the containers that Nomad or Kubernetes have placed, and
 * to an endpoint that was attached by a request.
 */
export function claimOf(endpoint: Claimant): Claim | undefined {
  const { labels = {}, aliases = [], shared, engine, container } = endpoint;
  const runtime = container?.runtime ?? engine;
  if (runtime !== 'docker' && runtime !== 'podman') return undefined;
  const project = projectNameOf(endpoint);
  const service = plainNameOf(endpoint) ?? composeLabel(endpoint, 'service')?.toLowerCase();
  const isOfRun = isOneOff(endpoint);
  // Only `--use-aliases` gives a container of `compose run` the clients of its service.
  const serves = !isOfRun || [...aliases, ...(shared?.aliases ?? [])].includes(service ?? '');
  const hosts = serves ? hostsOf(labels) : allHosts;
  const where = { ...(hosts && { hosts }), ...(isOfRun && { isOneOff: true as const }) };
  if (project === undefined || service === undefined)
    return { name: shared?.name ?? endpoint.name, ...where };
  // The service of a rootless user has its project in its name.
  return { name: service, ...(!(userLabel in labels) && { project }), ...where };
}

function hostsOf(labels: Readonly<Record<string, string>>): string | undefined {
  // Swarm places its own tasks.
  return swarmTaskLabel in labels || stackLabel in labels ? allHosts : labeledHostsOf(labels);
}

/** Whether its label names several hosts, or all. A selector does not tell how many it admits. */
export function expectsReplicas({ labels = {} }: Pick<Claimant, 'labels'>): boolean {
  const hosts = labeledHostsOf(labels) ?? '';
  const names = hosts.includes('=') ? [] : hosts.split(/[\s,]+/).filter(Boolean);
  return hosts === allHosts || names.length > 1;
}

/** Returns the hosts that its labels admit. Undefined: they say nothing. */
export function labeledHostsOf(labels: Readonly<Record<string, string>>): string | undefined {
  const isSpread = spreadLabel in labels && parseSwitch(labels[spreadLabel] ?? '');
  return labels[hostsOfServiceLabel]?.trim() || (isSpread ? allHosts : undefined);
}
