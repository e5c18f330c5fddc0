// Domain names in rules. A pattern is a name, or `*.` and a name, which stands for all names below
// that one at any depth. Names are in lower case and in ASCII, without a final dot.

import { plainValue } from '@skein/basics';
import { addressBytes, cidr, contains, parseAddress, type Cidr } from '@skein/ip';

const maxNameLength = 253;
const label = '[a-z0-9_-]{1,63}';
const patternForm = new RegExp(String.raw`^(\*|${label})(\.${label})+$`);

export function isDomainPattern(text: string): boolean {
  return text.length <= maxNameLength && patternForm.test(text);
}

/** Returns the patterns that match a name, the narrowest first. */
export function patternsOf(name: string): string[] {
  const labels = name.split('.');
  const wider = labels.slice(1).map((_, at) => ['*', ...labels.slice(at + 1)].join('.'));
  return [...new Set([name, ...wider])];
}

/** Returns the pattern that a person means. Calls `fail` with the reason if there is none. */
export function parseDomain(given: string, fail: (reason: string) => never): string {
  const text = plainValue(given);
  if (parseAddress(text.replace(/\/\d+$/, '')).ok) fail(`for an address, write outside=${text}`);
  if (/[/:?#@\\]/.test(text)) fail(adviceForUrl(text));
  if (text === '*') fail('to allow all names and addresses, write outside');
  if (/^\.[^.]/.test(text))
    fail(`for all names below a domain, write domain=*${text.slice(0, 80)}`);
  // The parser of URLs would drop tabs and line breaks, and decode `%2e`.
  const ascii = /[\s%]/.test(text) ? undefined : urlOf(text)?.hostname;
  const pattern = ascii?.replace(/\.$/, '') ?? '';
  if (isDomainPattern(pattern) && !parseAddress(pattern).ok) return pattern;
  return fail(
    /(?!^\*\.)\*/.test(text)
      ? 'a star must be the whole first label, as in domain=*.example.com'
      : `expected one name such as api.example.com or *.example.com, with at most ${maxNameLength} characters, and 63 between two dots`,
  );
}

function urlOf(text: string): URL | undefined {
  const whole = text.includes('://') ? text : `http://${text}`;
  return URL.canParse(whole) ? new URL(whole) : undefined;
}

function adviceForUrl(text: string): string {
  const name = urlOf(text)?.hostname.slice(0, maxNameLength) || 'api.example.com';
  const givenPort = /:(\d{1,5})(?:[/?#]|$)/.exec(text)?.[1];
  const port = givenPort ?? (/^http:/i.test(text) ? 80 : 443);
  return `expected a name without scheme, port and path: write domain=${name}, and --port ${port}`;
}

const globalUnicast = cidr('2000::/3');
/** The last four bytes of these addresses are the IPv4 address that a NAT64 gateway connects to. */
const nat64 = cidr('64:ff9b::/96');
const notPublic: readonly Cidr[] = [
  ...['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'],
  ...['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '192.0.0.0/24', '224.0.0.0/3'],
  // Azure serves the settings of a virtual machine at this address.
  '168.63.129.16/32',
  // Teredo and 6to4 lead to any IPv4 address.
  ...['2001::/32', '2002::/16'],
].map((prefix) => cidr(prefix));

/** Only a public address is opened by a name, since the name's owner may point it anywhere. */
export function isPublicAddress(text: string): boolean {
  const parsed = parseAddress(text);
  if (!parsed.ok) return false;
  const { value } = parsed;
  if (contains(nat64, value)) return isPublicAddress(addressBytes(value).slice(-4).join('.'));
  if (value.family === 6 && !contains(globalUnicast, value)) return false;
  return !notPublic.some((prefix) => contains(prefix, value));
}
