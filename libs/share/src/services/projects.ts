// The Compose project or Swarm stack is a part of a service's identity (P16).

import type { EndpointFact } from '../facts';
import { composeLabelPrefix, projectOf, projectServiceName, projectSuffix } from './compose-labels';
import { earlierApartLabel } from './service-labels';

type Named = Pick<EndpointFact, 'service' | 'labels'>;

export const projectLabel = `${composeLabelPrefix}project`;
export const stackLabel = 'com.docker.stack.namespace';

/** Returns the project or the stack as it stands in names. */
export function projectNameOf(endpoint: Pick<Named, 'labels'>): string | undefined {
  const project = projectOf(endpoint) || endpoint.labels?.[stackLabel];
  return project ? projectSuffix(project) : undefined;
}

/** Returns the name that the service has in its Compose file. Swarm puts the stack before it. */
export function plainNameOf({ service, labels }: Named): string | undefined {
  const prefix = `${labels?.[stackLabel]?.toLowerCase()}_`;
  return service?.startsWith(prefix) ? service.slice(prefix.length) : service;
}

/** Returns the name of the record of the endpoint's service: `app`, or `app.blog`. */
export function serviceNameOf(
  endpoint: Named & Pick<EndpointFact, 'placement'>,
): string | undefined {
  const { service, placement, labels } = endpoint;
  const isQualified = placement ? placement.isQualified : labels?.[earlierApartLabel];
  const project = isQualified ? projectOf(endpoint) : '';
  return service === undefined || project === '' ? service : projectServiceName(service, project);
}
