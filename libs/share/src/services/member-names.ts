// Tells the names that identify one container from those that a user has chosen for its role.

import { givenNames } from '../overlay/given-names';
import type { EndpointFact } from '../facts';
import { isOneOff, projectOf } from './compose-labels';
import { hostnameLabel, optionsOfLabels } from './service-labels';
import { isSecondCopy } from './stored-placement';

type Named = Pick<EndpointFact, 'service' | 'labels'>;

/** Runtimes make the start of a container's id its alias, and by default its hostname. */
const shortId = /^[0-9a-f]{12}$/;
const maxHostnameLength = 253;

export const isContainerId = (name: string): boolean => shortId.test(name);

/** Returns the label for the hostname that a runtime reports, unless the runtime has made it up. */
export function hostnameLabels(hostname = ''): Record<string, string> {
  const isChosen = hostname !== '' && !shortId.test(hostname);
  return isChosen ? { [hostnameLabel]: hostname.toLowerCase().slice(0, maxHostnameLength) } : {};
}

/**
 * Returns the hostname by which peers know the container. A container of `compose run` only copies
 * that of its service. A label that asks for a service address wins over an equal hostname.
 */
export function hostnameOf(endpoint: Named): string | undefined {
  const { labels, service } = endpoint;
  const hostname = labels?.[hostnameLabel];
  if (hostname === undefined || isOneOff(endpoint)) return undefined;
  return hostname === service && optionsOfLabels(labels)?.hasAddress ? undefined : hostname;
}

/** Returns the aliases that the endpoint holds, without those that its runtime has added. */
export function chosenAliasesOf({
  aliases,
  labels,
}: Named & { readonly aliases: readonly string[] }): string[] {
  return aliases.filter((alias) => !shortId.test(alias) && alias !== labels?.[hostnameLabel]);
}

/** Whether the container has been told to end, or has ended. */
export function isEnding({ unready }: { readonly unready?: string | undefined }): boolean {
  return unready === 'stopping' || unready === 'stopped';
}

/** Whether the container runs, and only its runtime's health check has not passed. */
export function awaitsHealth({ unready }: { readonly unready?: string | undefined }): boolean {
  return unready === 'starting' || unready === 'unhealthy';
}

interface Bearer {
  readonly hostname?: string | undefined;
  readonly unready?: string | undefined;
  readonly service?: string | undefined;
  readonly given?: Pick<Bearer, 'service'> | undefined;
  readonly oneOffOf?: string | undefined;
}

/**
 * Returns the container to which a name leads whatever its health: the only one that has it as its
 * hostname. If `--services auto` leaves the name unbalanced, also the only one that has it at all.
 */
export function soleOwnerOf<Endpoint extends Bearer>(
  name: string,
  bearers: readonly Endpoint[],
  isUnbalanced: boolean,
): Endpoint | undefined {
  const preferred = onlyOne(bearers.filter((bearer) => asksFor(bearer, name)));
  const byHostname = preferred?.hostname === name ? preferred : undefined;
  return byHostname ?? (isUnbalanced ? onlyOne(bearers) : undefined);
}

/** A hostname wins over a service, but not over the name or alias of another container. */
function asksFor(bearer: Bearer, name: string): boolean {
  if (bearer.hostname === name) return true;
  return givenNames(bearer).service !== name && bearer.oneOffOf === undefined;
}

/** A container that is stopping gives way to its replacement. */
function onlyOne<Endpoint extends Bearer>(all: readonly Endpoint[]): Endpoint | undefined {
  const running = all.filter(({ unready }) => unready !== 'stopped');
  const staying = running.length > 1 ? running.filter((endpoint) => !isEnding(endpoint)) : running;
  return staying.length === 1 ? staying[0] : undefined;
}

/** Says how to make the name of a cluster's member resolve to its container. */
export function memberRemedy(
  network: { readonly name: string; readonly services?: string | undefined },
  service: string,
): string {
  const command =
    network.services === 'auto'
      ? `skein service update ${network.name} ${service} --no-address`
      : `skein network update ${network.name} --services auto`;
  return `If it is a member of a cluster, give its container \`hostname: ${service}\`, or run \`${command}\``;
}

/** Says what to do about a service whose name leads nowhere, because all backends are unready. */
export function unreadyRemedy(
  network: { readonly name: string },
  service: { readonly name: string; readonly backends: readonly { reason?: string | undefined }[] },
): string {
  const { name, backends } = service;
  if (backends.some(({ reason }) => reason === 'check_failing'))
    return `To see why its check fails, run \`skein service show ${network.name} ${name}\``;
  return 'A service with a check of its own takes only healthy containers: look at their health check, or give them the label skein.health=ignore';
}

/** Returns each hostname that runs on several hosts, with two of those. */
export function sharedHostnames(
  endpoints: readonly (Named & Pick<EndpointFact, 'host' | 'unready' | 'placement'>)[],
): Record<'hostname' | 'first' | 'second', string>[] {
  const running = endpoints.filter((endpoint) => !isEnding(endpoint) && !isSecondCopy(endpoint));
  // A hostname belongs to its project.
  return [...Map.groupBy(running, projectOf).values()].flatMap((ofProject) =>
    [...Map.groupBy(ofProject, hostnameOf)].flatMap(([hostname, bearers]) => {
      const [first, second] = [...new Set(bearers.map(({ host }) => host))].sort();
      return hostname && first && second ? { hostname, first, second } : [];
    }),
  );
}
