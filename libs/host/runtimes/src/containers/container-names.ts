// Derives the names and labels of an endpoint from its container: all names that its runtime's own
// resolver knows. Pure.

import { newEndpointNameSchema } from '@skein/contracts';
import { composeLabel, composeLabelPrefix, isContainerId, isOneOff } from '@skein/share';
import { endpointLabels } from './container-labels';
import { hasUnaskedAliases } from './one-offs';

type Labels = Readonly<Record<string, string>>;

/** A container's attachment to one network. */
export interface ContainerAttachment {
  /** With or without the engine's leading slash. */
  readonly name: string;
  /** Absent if they are not known. */
  readonly aliases?: readonly string[] | undefined;
  readonly labels: Labels;
}

export interface EndpointNames {
  readonly name?: string;
  readonly aliases: string[];
  readonly service?: string;
  readonly labels: Record<string, string>;
}

const maxAliases = 16;

/** `refused` lists names that cannot be resolved, with the reason. */
export function endpointNames(attachment: ContainerAttachment): {
  readonly names: EndpointNames;
  readonly refused: readonly string[];
} {
  const labels = withoutInherited(attachment);
  const refused: string[] = [];
  const usable = (text: string): string | undefined => {
    const { data, error } = newEndpointNameSchema.safeParse(text);
    for (const { message } of error?.issues ?? []) refused.push(`${text}: ${message}`);
    return data;
  };
  const name = usable(attachment.name.replace(/^\//, ''));
  const serviceLabel = composeServiceOf({ ...attachment, labels }) ?? swarmServiceOf(attachment);
  const service = serviceLabel === undefined ? undefined : usable(serviceLabel);
  // Compose gives all backends the name of their service as an alias. A one-off container is a backend only by that alias.
  const implied = isOneOff({ labels }) ? [name] : [name, service];
  const given = [...(attachment.aliases ?? []), ...nameInStack(attachment)].filter(
    (alias) => !hasUnaskedAliases(labels) || isContainerId(alias),
  );
  const aliases = [...new Set(given.flatMap((alias) => usable(alias) ?? []))].filter(
    (alias) => !implied.includes(alias),
  );
  for (const alias of aliases.splice(maxAliases)) {
    refused.push(`${alias}: a container has at most ${maxAliases} aliases`);
  }
  const names = {
    ...(name === undefined ? {} : { name }),
    aliases,
    ...(service === undefined ? {} : { service }),
    labels: endpointLabels(labels),
  };
  return { names, refused: [...new Set(refused)] };
}

/**
 * A container has the labels of its image too. `compose build` leaves project, service and version there, and `docker commit` all labels
 * of Compose. A label that was given by hand comes without a version.
 */
function withoutInherited(attachment: ContainerAttachment): Labels {
  const isOwn = isMadeByCompose(attachment) && swarmServiceOf(attachment) === undefined;
  if (isOwn || composeLabel(attachment, 'version') === undefined) return attachment.labels;
  const all = Object.entries(attachment.labels);
  return Object.fromEntries(all.filter(([key]) => !key.startsWith(composeLabelPrefix)));
}

function isMadeByCompose(attachment: ContainerAttachment): boolean {
  return ['container-number', 'oneoff'].some((key) => composeLabel(attachment, key) !== undefined);
}

/**
 * Without the alias, Compose has not connected the container to this network, and its runtime does
 * not resolve its service there.
 */
function composeServiceOf(attachment: ContainerAttachment): string | undefined {
  const service = composeLabel(attachment, 'service');
  const needsAlias = isMadeByCompose(attachment) && !isOneOff(attachment);
  return needsAlias && attachment.aliases?.includes(service ?? '') === false ? undefined : service;
}

/** Swarm names each task after its service. Other containers have the label from their image. */
function swarmServiceOf({ name, labels }: ContainerAttachment): string | undefined {
  const service = labels['com.docker.swarm.service.name'];
  return service && name.replace(/^\//, '').startsWith(`${service}.`) ? service : undefined;
}

/** `docker stack deploy` gives the service `shop_db` the alias `db`, but engines do not report the aliases of tasks. */
function nameInStack(attachment: ContainerAttachment): string[] {
  const stack = attachment.labels['com.docker.stack.namespace'];
  const service = swarmServiceOf(attachment);
  if (stack === undefined || service?.startsWith(`${stack}_`) !== true) return [];
  return [service.slice(stack.length + 1)];
}
