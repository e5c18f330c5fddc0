// The settings of a Docker container that keep it from reaching others by their names. Pure.

import { report, type Report } from '@skein/problems';
import type { Container } from './engine-api';

const ownNames = /^(localhost|127\..*|::1|\[::1\])?$/;

/**  `place` names the container. */
export function settingProblems(
  { Mounts, Config }: Pick<Container, 'Mounts' | 'Config'>,
  place: string,
): Report[] {
  const hasOwnFile = Mounts?.some(({ Destination }) => Destination === '/etc/resolv.conf');
  return [
    ...(hasOwnFile ? [report('resolver_replaced', { place })] : []),
    ...(proxiesContainers(Config.Env ?? []) ? [report('proxy_in_the_way', { place })] : []),
  ];
}

/** A proxy with a name such as `squid` is a container itself, and resolves the others. */
function proxiesContainers(env: readonly string[]): boolean {
  const valuesOf = (name: string): string[] =>
    env
      .filter((line) => line.toLowerCase().startsWith(`${name}=`))
      .map((line) => line.slice(name.length + 1));
  const hosts = valuesOf('http_proxy').map((url) => url.replace(/^\w+:\/\/|.*@|:\d+\/?$/g, ''));
  const exceptions = valuesOf('no_proxy').flatMap((list) => list.split(','));
  const isOutside = hosts.some((host) => host.includes('.') && !ownNames.test(host));
  return isOutside && exceptions.every((name) => ownNames.test(name.trim()));
}
