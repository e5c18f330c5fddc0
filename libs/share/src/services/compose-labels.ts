// What the labels of Compose say about the containers of a service.

import type { EndpointFact } from '../facts';

type Labeled = Pick<EndpointFact, 'labels'>;

export const composeLabelPrefix = 'com.docker.compose.';
export const oneOffLabel = `${composeLabelPrefix}oneoff`;

/** Undefined if it is absent or empty. */
export function composeLabel({ labels }: Labeled, key: string): string | undefined {
  return labels?.[`${composeLabelPrefix}${key}`] || undefined;
}

/** Empty for a container of no project. */
export const projectOf = (endpoint: Labeled): string => composeLabel(endpoint, 'project') ?? '';

/** Returns the project's name with only the characters that the name of a service may have. */
export function projectSuffix(project: string): string {
  const suffix = project.toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-');
  return suffix.slice(0, 63) || 'no-project';
}

/** Returns the name of a service with its project, such as `app.shop`. */
export function projectServiceName(service: string, project: string): string {
  return `${service.slice(0, 189).replace(/\.$/, '')}.${projectSuffix(project)}`;
}

/** A container of `compose run`. Rules count it to its service, but it is no backend. */
export function isOneOff(endpoint: Labeled): boolean {
  return endpoint.labels?.[oneOffLabel] === 'True';
}

/** Whether Compose has made the name up, as `shop-web-1`. Each host that runs the service has a container of that name. */
export function isNamedByCompose(endpoint: Labeled & { readonly name: string }): boolean {
  const [, stem] = /^(.*)[-_]\d+$/.exec(endpoint.name) ?? [];
  const parts = [projectOf(endpoint), composeLabel(endpoint, 'service')];
  return ['-', '_'].some((joint) => parts.join(joint).toLowerCase() === stem);
}

/** Returns the services in the container's `depends_on`, sorted. Compose 1 does not tell them. */
export function dependenciesOf(endpoint: Labeled): string[] {
  const items = composeLabel(endpoint, 'depends_on')?.split(',') ?? [];
  return items.map((item) => item.replace(/:.*/, '').toLowerCase()).sort();
}
