// Further source addresses of an endpoint, and the routes of a network, as people type them and as they are stored. In the stored form a
// floating address has no prefix length, and everything else has one. So a subnet that is added later makes no address floating.

import { plainValue, tryOr } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import {
  cidr,
  cidrAround,
  cidrText,
  containsCidr,
  familyBits,
  formatAddress,
  parseAddress,
  parsePrefixedAddress,
  type Cidr,
} from '@skein/ip';

export const allowAddressLabel = 'skein.allow-address';

export const routingLimits = {
  /** Each adds rules to the endpoint's filter. */
  allowedOfEndpoint: 16,
  /** The address record lists them. */
  endpointsOfFloatingAddress: 64,
  /** Each is a route in every container. */
  routesOfNetwork: 64,
} as const;

/** Loopback, link-local and multicast addresses, and those of Skein's resolvers, probes and uplinks. No endpoint is allowed them. */
export const specialPrefixes = [
  ...['127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3'],
  ...['::/127', 'fd53:6b65:6970::/48', 'fe80::/10', 'ff00::/8'],
];

interface Network {
  readonly name: string;
  readonly subnets: readonly { readonly cidr: string }[];
}

interface Allowed {
  readonly allowedAddresses?: readonly string[] | undefined;
}

const none: readonly string[] = [];

export function floatingAddressesOf({ allowedAddresses }: Allowed): readonly string[] {
  return allowedAddresses?.filter((text) => !text.includes('/')) ?? none;
}

/** Each text may be a list with commas or spaces. Throws `invalid_request`. */
export function parseAllowedList(texts: readonly string[], field?: string): Cidr[] {
  const words = texts.flatMap((text) => plainValue(text).split(/[\s,]+/));
  return words.filter((word) => word !== '').map((word) => parsePrefix(word, field));
}

/** The stored form, sorted. */
export function allowedIn(network: Network, texts: readonly string[], field: string): string[] {
  const stored = parseAllowedList(texts, field).map((prefix) => {
    const subnet = subnetAround(network, prefix);
    if (subnet === undefined) return cidrText(prefix);
    if (prefix.prefixLength === familyBits(prefix.family)) return formatAddress(prefix);
    const message = `${cidrText(prefix)} is in the subnet ${subnet} of ${network.name}, where only single addresses can be allowed`;
    throw new SkeinError('invalid_request', message, { field });
  });
  const allowed = [...new Set(stored)].sort();
  const { allowedOfEndpoint: limit } = routingLimits;
  if (allowed.length <= limit) return allowed;
  const message = `The endpoint would have ${allowed.length} allowed addresses: the limit is ${limit}`;
  throw new SkeinError('limit_reached', message, {
    field,
    facts: { limit, wanted: allowed.length },
  });
}

/**
 * Returns the addresses in a container's label, if the label is valid and the network honors it.
 */
export function allowedByLabel(
  network: Network & { readonly allowsAddressLabels?: boolean | undefined },
  labels: Readonly<Record<string, string>> = {},
): string[] {
  const label = labels[allowAddressLabel];
  if (label === undefined || network.allowsAddressLabels !== true) return [];
  // The registry shows the error of an invalid label with the endpoint.
  return tryOr(() => allowedIn(network, [label], allowAddressLabel), []);
}

export function routePrefixOf(text: string): string {
  const given = plainValue(text);
  // As in `ip route`.
  return given.toLowerCase() === 'default' ? '0.0.0.0/0' : cidrText(parsePrefix(given, 'routes'));
}

/** Returns the stored form of the name or the floating address through which a route leads. */
export function routeViaOf(prefix: string, text: string): string {
  const via = plainValue(text).toLowerCase();
  const parsed = parseAddress(via);
  if (parsed.ok && via.includes(':') === prefix.includes(':')) return formatAddress(parsed.value);
  if (!parsed.ok && /^[\w.-]{1,253}$/.test(via)) return via;
  const message = `The route to ${prefix} needs the name of an endpoint, or a floating address of its family`;
  throw new SkeinError('invalid_request', message, { field: 'routes' });
}

export function demandRoutable(network: Network, text: string, isEgress = false): void {
  const prefix = cidr(text);
  const subnet = subnetAround(network, prefix);
  if (subnet === undefined && (isEgress || prefix.prefixLength > 0)) return;
  const halves = prefix.family === 4 ? '0.0.0.0/1 and 128.0.0.0/1' : '::/1 and 8000::/1';
  const message =
    subnet === undefined
      ? `Containers have a default route of their own: add ${halves} instead of ${text}`
      : `${text} is in the subnet ${subnet} of ${network.name}, which needs no route`;
  throw new SkeinError('invalid_request', message, { field: 'routes' });
}

function subnetAround({ subnets }: Network, prefix: Cidr): string | undefined {
  return subnets.find((subnet) => containsCidr(cidr(subnet.cidr), prefix))?.cidr;
}

/** An address is a prefix of full length. */
function parsePrefix(text: string, field?: string): Cidr {
  const fail = (message: string): never => {
    throw new SkeinError('invalid_request', message, field === undefined ? {} : { field });
  };
  const full = text.includes(':') ? 128 : 32;
  const parsed = parsePrefixedAddress(text.includes('/') ? text : `${text}/${full}`);
  if (!parsed.ok) return fail(`'${text}' is not an address or a prefix: ${parsed.message}`);
  const { address, prefixLength } = parsed.value;
  const prefix = cidrAround(address, prefixLength);
  if (prefix.value !== address.value) {
    fail(
      `'${text}' has host bits set: give the address ${formatAddress(address)} or the prefix ${cidrText(prefix)}`,
    );
  }
  const special = specialPrefixes.find((each) => containsCidr(cidr(each), prefix));
  return special === undefined ? prefix : fail(`${text} is in ${special}, which is reserved`);
}
