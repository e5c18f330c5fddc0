// Published ports as people type them, in a command or a label: `8080:80`, `[2001:db8::1]:53:53/udp`, `7000-7009:7000-7009`.

import { plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { formatAddress, parseAddress } from '@skein/ip';
import type { SharedPort } from './published-port';

/** The label with which a container publishes ports of its service. */
export const publishLabel = 'skein.publish';

/** Also `0.0.0.0:8080->80/tcp` and `:::8080->80/tcp`, as `docker ps` prints them. */
const pattern =
  /^(?:(\[[^\]]*\]|::|\*|[\d.]*\.[\d.]*|localhost):)?(\d+)(?:-(\d+))?(?:(?::|->)(\d+)(?:-(\d+))?)?(?:\/([a-z]*))?$/;
/** A colon between two parts of a port, as opposed to one in the address `::`. */
const singleColon = '(?<!:):(?!:)';
/** People also type `8080 : 80`, `7000 – 7009` and `53 / udp`. */
const spacedSeparator = new RegExp(` ?(->|[/–-]|${singleColon}) ?`, 'g');
const expected = 'expected [ADDRESS:]PORT[:TARGET][/udp], such as 8080:80';

/** A list, separated by commas or spaces. Throws `invalid_request` for `field`. */
export function parsePorts(text: string, field = 'ports'): SharedPort[] {
  const parts = plainValue(text)
    .split(/\s+/)
    .join(' ')
    .replace(spacedSeparator, '$1')
    .replaceAll('–', '-')
    .split(/[,; ]+/)
    .filter((part) => part !== '');
  return (parts.length === 0 ? [''] : parts).map((part) => parsePort(plainValue(part), field));
}

function parsePort(text: string, field: string): SharedPort {
  const fail = (reason: string): never => {
    throw new SkeinError('invalid_request', `Invalid port '${text.slice(0, 80)}': ${reason}`, {
      field,
    });
  };
  const match = pattern.exec(text.toLowerCase());
  const isBareIpv6 = /^[^[]*(::|(:.*){3})/.test(text.slice(0, 80));
  if (match === null)
    return fail(
      isBareIpv6 ? 'put an IPv6 address in brackets, such as [2001:db8::1]:8080:80' : expected,
    );
  const [, host, first = '', last = first, target = first, targetLast, protocol = 'tcp'] = match;
  if (protocol !== 'tcp' && protocol !== 'udp') return fail('the protocol must be tcp or udp');
  const [port, targetPort] = [Number(first), Number(target)];
  const count = Number(last) - port + 1;
  const targetEnd = Number(targetLast ?? (match[4] === undefined ? last : target));
  if ([port, Number(last), targetPort, targetEnd].some((each) => each < 1 || each > 65_535)) {
    fail('a port is a number from 1 to 65535');
  }
  if (count < 1) fail('a range starts with its lowest port');
  if (targetEnd - targetPort + 1 !== count) {
    fail('both ranges must have the same length, such as 8000-8009:9000-9009');
  }
  const address = host === undefined || host === '*' ? undefined : addressOf(host, fail);
  return { protocol, ...(address && { address }), port, targetPort, ...(count > 1 && { count }) };
}

function addressOf(text: string, fail: (reason: string) => never): string {
  const parsed = parseAddress(text === 'localhost' ? '127.0.0.1' : text.replace(/^\[|\]$/g, ''));
  if (!parsed.ok) return fail(parsed.message);
  const address = formatAddress(parsed.value);
  if (address === '::1') fail('Linux cannot forward connections to ::1; use 127.0.0.1');
  if (address.startsWith('::ffff:')) fail('write an IPv4 address without ::ffff:');
  if (/^(ff[\da-f]{2}:|fe[89ab][\da-f]:|2(2[4-9]|[3-5]\d)\.)/.test(address)) {
    fail('the address must be a unicast address of a host, and not link-local');
  }
  return address;
}

/** The text that `parsePorts` reads. */
export function formatPort({ protocol, address, port, targetPort, count = 1 }: SharedPort): string {
  const range = (first: number): string =>
    count === 1 ? `${first}` : `${first}-${first + count - 1}`;
  const host = address === undefined ? '' : address.includes(':') ? `[${address}]:` : `${address}:`;
  return `${host}${range(port)}:${range(targetPort)}/${protocol}`;
}

/**
 * Nine bits by which a host tells its IPv4 addresses apart when it forwards a port. They differ for all addresses of a /24, and between
 * loopback and other addresses.
 */
export function bindingNumber(address: string): number {
  const bytes = address.split('.').map(Number);
  return (bytes[0] === 127 ? 256 : 0) + (bytes.reduce((sum, byte) => sum * 31 + byte) % 256);
}

/** Whether a connection to a host could be meant for both, or the host could not tell them apart. */
export function portsOverlap(one: SharedPort, other: SharedPort): boolean {
  if (one.protocol !== other.protocol) return false;
  if (one.port >= other.port + (other.count ?? 1) || other.port >= one.port + (one.count ?? 1))
    return false;
  const [a, b] = [one.address, other.address];
  if (a === undefined || b === undefined || a === b) return true;
  const isIpv4 = !a.includes(':') && !b.includes(':');
  if (isIpv4 && one.port === other.port && bindingNumber(a) === bindingNumber(b)) return true;
  return (
    a.includes(':') === b.includes(':') &&
    [a, b].some((each) => each === '::' || each === '0.0.0.0')
  );
}
