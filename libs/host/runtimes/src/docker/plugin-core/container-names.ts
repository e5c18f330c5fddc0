// Derives the names and labels of an endpoint from its container: all names that the engine's own resolver knows. Pure.

import { newEndpointNameSchema } from '@skein/contracts';
import { endpointLabels } from '../../container-labels';

/** A container's attachment to one network object. */
export interface ContainerAttachment {
  /** With or without the engine's leading slash. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export interface EndpointNames {
  readonly name?: string;
  readonly aliases: string[];
  readonly service?: string;
  readonly labels: Record<string, string>;
}

/** Labels with the name of a container's service, set by Compose and by Swarm. */
const serviceLabels = ['com.docker.compose.service', 'com.docker.swarm.service.name'];
const maxAliases = 16;

/** `refused` lists names that cannot be resolved, with the reason. */
export function endpointNames(attachment: ContainerAttachment): {
  readonly names: EndpointNames;
  readonly refused: readonly string[];
} {
  const { labels } = attachment;
  const refused: string[] = [];
  const usable = (text: string): string | undefined => {
    const { data, error } = newEndpointNameSchema.safeParse(text);
    for (const { message } of error?.issues ?? []) refused.push(`${text}: ${message}`);
    return data;
  };
  const name = usable(attachment.name.replace(/^\//, ''));
  const serviceLabel = serviceLabels
    .map((label) => labels[label])
    .find((text) => text !== undefined);
  const service = serviceLabel === undefined ? undefined : usable(serviceLabel);
  // Compose gives all containers of a service its name as an alias.
  const aliases = [...new Set([...attachment.aliases, ...nameInStack(labels)])]
    .flatMap((alias) => usable(alias) ?? [])
    .filter((alias) => alias !== name && alias !== service);
  const names = {
    ...(name === undefined ? {} : { name }),
    aliases: [...new Set(aliases)].slice(0, maxAliases),
    ...(service === undefined ? {} : { service }),
    labels: endpointLabels(labels),
  };
  return { names, refused: [...new Set(refused)] };
}

/** `docker stack deploy` gives the service `shop_db` the alias `db`, but engines do not report the aliases of tasks. */
function nameInStack(labels: Readonly<Record<string, string>>): string[] {
  const { 'com.docker.stack.namespace': stack, 'com.docker.swarm.service.name': service } = labels;
  if (stack === undefined || service?.startsWith(`${stack}_`) !== true) return [];
  return [service.slice(stack.length + 1)];
}
