// The problems that the names and settings of a container cause. Pure.

import { report, type Report } from '@skein/problems';
import type { Container, SkeinAttachment } from '../container';
import { namesIn } from './description';

export interface ProblemFacts {
  readonly hostId: string;
  /** The name of the Skein network. */
  readonly network: string | undefined;
  /** The guests that are still in the container's former namespace. */
  readonly leftGuests: readonly Container[];
}

const ownNames = /^(localhost|127\..*|::1|\[::1\])?$/;

/** Returns the problems of a container in one network. */
export function containerProblems(
  container: Container,
  attachment: SkeinAttachment,
  { hostId, network, leftGuests }: ProblemFacts,
): Report[] {
  const placeOf = ({ name }: Container): string => `${name} on ${hostId}`;
  const subjectOf = ({ name }: Container) => ({ network, name: name.toLowerCase() });
  const place = placeOf(container);
  const { names, refused } = namesIn(container, attachment);
  const subject = { network, name: names.service ?? names.name };
  const programs = container.pod?.members ?? [container];
  const rival = container.attachments.find(({ hasRivalNameServer }) => hasRivalNameServer);
  return [
    ...refused.map((name) => report('name_unusable', { place, name }, subject)),
    ...(programs.some(hasOwnResolvConf) ? [report('resolver_replaced', { place }, subject)] : []),
    ...(programs.some(proxiesContainers) ? [report('proxy_in_the_way', { place }, subject)] : []),
    ...(rival
      ? [report('two_name_servers', { place, other: rival.network }, subjectOf(container))]
      : []),
    ...leftGuests.map((guest) =>
      report('sidecar_left', { place: placeOf(guest), owner: container.name }, subjectOf(guest)),
    ),
  ];
}

function hasOwnResolvConf({ mounts }: Container): boolean {
  return mounts?.some(({ Destination }) => Destination === '/etc/resolv.conf') === true;
}

/** A proxy with a name such as `squid` is a container itself, and resolves the others. */
function proxiesContainers({ env }: Container): boolean {
  const valuesOf = (name: string): string[] =>
    env
      .filter((line) => line.toLowerCase().startsWith(`${name}=`))
      .map((line) => line.slice(name.length + 1));
  const hosts = valuesOf('http_proxy').map((url) => url.replace(/^\w+:\/\/|.*@|:\d+\/?$/g, ''));
  const exceptions = valuesOf('no_proxy').flatMap((list) => list.split(','));
  const isOutside = hosts.some((host) => host.includes('.') && !ownNames.test(host));
  return isOutside && exceptions.every((name) => ownNames.test(name.trim()));
}
