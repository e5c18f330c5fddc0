// Options of `docker run` and `podman run` that do not have their usual effect in Skein's networks.
// They cannot be refused, so the agent notes them in a label of the running container's endpoint.

export const ignoredOptionsLabel = 'skein.ignored-options';

const published =
  "or use a published port ('skein service publish NETWORK SERVICE PORT:TARGET') in its place";
/** The part before a slash is the option. */
const faults = {
  '--link-local-ip':
    "has no effect: other containers do not reach that address. Leave the option out, and allow it a further address of the network with 'skein endpoint update NETWORK ENDPOINT --allow-address ADDRESS'",
  '-p': `has no effect, since Docker has made a macvlan or ipvlan its gateway. Create that network with --internal, ${published}`,
  '-p/ipv6-sources': `shows all IPv6 clients as one private address, since docker_gwbridge has no IPv6. Map the port for IPv4 only, as in -p 0.0.0.0:25:25, ${published}. That shows the clients only in a network with outbound traffic: first run 'skein network update NETWORK --outbound'`,
  '-p/ipv6':
    'does not answer IPv6 clients, since docker_gwbridge has IPv6 and this network does not. Map the port for IPv4 only, as in -p 0.0.0.0:25:25, or use a network with IPv6',
};
export type IgnoredOption = keyof typeof faults;

export function ignoredOptionsLabels(options: readonly string[]): Record<string, string> {
  return options.length === 0 ? {} : { [ignoredOptionsLabel]: options.join(' ') };
}

/** A sentence for each option in the labels of this container's endpoint. */
export function ignoredOptionWarnings(
  container: string,
  labels: Readonly<Record<string, string>>,
): string[] {
  const options = labels[ignoredOptionsLabel]?.split(' ') ?? [];
  return Object.entries(faults).flatMap(([option, fault]) =>
    options.includes(option) ? `The option ${option.split('/')[0]} of ${container} ${fault}` : [],
  );
}
