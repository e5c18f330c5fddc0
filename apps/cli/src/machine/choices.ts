// The id and the address of a new host, from its options or from the machine.

import { hostname, networkInterfaces } from 'node:os';
import { plainValue } from '@skein/basics';
import { dnsNameSchema, maxManagerAddresses, nameSchema } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import type { HostDescription } from '@skein/install';
import { addressFromBytes, formatAddress, parseAddress } from '@skein/ip';
import { readOwnFile, stderr } from '@skein/machine';
import type { ValuesOf } from '@skein/problems';
import { invalidField } from '../framework/invalid-field';
import type { PortOptions } from './ports';

export interface HostOptions extends PortOptions {
  readonly dryRun?: boolean;
  readonly address?: string;
  /** False: none. */
  readonly dnsName?: string | false;
  /** False: none. */
  readonly otherAddress?: readonly string[] | false;
  readonly use443?: boolean;
  readonly tunnelOnly?: boolean;
  readonly hostId?: string;
  readonly firewallCheck?: boolean;
}

export interface OwnAddress {
  readonly device: string;
  readonly address: string;
}

/** Devices of container runtimes, virtual machines and other overlays. Other hosts don't reach their addresses. */
const localDevices =
  /^(docker|br-[0-9a-f]{12}$|veth|virbr|lx[cd]br|incusbr|podman|cni|nerdctl|flannel|cali|tunl|vxlan|cilium|weave|kube-|skup|skgw|skein)/;

export const isLocalDevice = (device: string): boolean => localDevices.test(device);

export function ownAddresses(): (OwnAddress & { readonly mac: string })[] {
  return Object.entries(networkInterfaces()).flatMap(([device, all = []]) =>
    all
      .filter(({ address }) => !/^(127\.|169\.254\.|fe80:|::1$)/.test(address))
      .map(({ address, mac }) => ({ device, mac, address })),
  );
}

const ipv6Flags = { temporary: 0x01, deprecated: 0x20 };

/**
 * A machine sends from a temporary address of IPv6 if it has one, and replaces that each day.
 * Returns the lasting one of the same network then. `table` is the text of /proc/net/if_inet6.
 */
export function lastingAddress(address: string, table?: string): string {
  if (!address.includes(':')) return address;
  const all = (table ?? readOwnFile('/proc/net/if_inet6')).match(/.+/g) ?? [];
  const found = all.map((line) => {
    const [hex = '', , , , flags = ''] = line.split(/ +/);
    const isPassing = (parseInt(flags, 16) & (ipv6Flags.temporary | ipv6Flags.deprecated)) !== 0;
    const own = formatAddress(addressFromBytes(Buffer.from(hex, 'hex')));
    return { address: own, network: hex.slice(0, 16), isPassing };
  });
  const used = found.find((own) => own.address === address && own.isPassing);
  return found.find((own) => own.network === used?.network && !own.isPassing)?.address ?? address;
}

/** Undefined while this machine has the host's address. */
export function addressFault(
  { address, role }: Pick<HostDescription, 'address' | 'role'>,
  own: readonly OwnAddress[] = ownAddresses(),
): ValuesOf<'address_gone'> | undefined {
  if (own.some((each) => each.address === address)) return undefined;
  const candidates = candidatesOf(own);
  const [only] = candidates.length === 1 ? candidates : [];
  const command = role === 'manager' ? 'init' : 'join';
  return {
    address,
    candidates: listed(candidates),
    command,
    newAddress: only?.address ?? 'ADDRESS',
  };
}

/** The hint for a worker that reaches no manager. */
export const movedManagersHint =
  "if the managers have new addresses, run 'skein host token create' on one, and here the 'skein join' that it prints";

export function hostIdOf(given: string | undefined, machine = hostname()): string {
  const [short = ''] = machine.split('.');
  const id = plainValue(given ?? short.replaceAll('_', '-')).toLowerCase();
  if (nameSchema.safeParse(id).success) return id;
  const cause = given === undefined ? `the hostname '${machine}' cannot be used: ` : '';
  throw invalidField('host-id', `${cause}expected a–z 0–9 and - between them, at most 63`);
}

/** Returns the IPv4 addresses, or the IPv6 addresses if there are none. */
function preferred(addresses: readonly OwnAddress[]): readonly OwnAddress[] {
  const ipv4 = addresses.filter(({ address }) => !address.includes(':'));
  return ipv4.length > 0 ? ipv4 : addresses;
}

export const candidatesOf = (own: readonly OwnAddress[]): readonly OwnAddress[] =>
  preferred(own.filter(({ device }) => !isLocalDevice(device)));

const listed = (addresses: readonly OwnAddress[]): string =>
  addresses.map(({ address, device }) => `${address} (${device})`).join(', ') || 'none';

/** `given`: an address of this machine, or the name of its interface. */
export function givenAddress(given: string, own: readonly OwnAddress[] = ownAddresses()): string {
  const text = plainValue(given);
  const parsed = parseAddress(text.replace(/\/\d+$/, '').replace(/^\[(.*)\]$/, '$1'));
  const wanted = parsed.ok ? formatAddress(parsed.value) : undefined;
  const [found] = preferred(own.filter((each) => each.address === wanted || each.device === text));
  if (found !== undefined) return found.address;
  const problem = `'${text}' is not an address or interface at which other hosts can reach this machine`;
  throw invalidField('address', `${problem}; it has ${listed(candidatesOf(own))}`);
}

export function givenPublicAddress(given: string): string {
  const text = plainValue(given);
  const parsed = parseAddress(text.replace(/\/(32|128)$/, '').replace(/^\[(.*)\]$/, '$1'));
  const address = parsed.ok ? formatAddress(parsed.value) : '';
  if (parsed.ok && !/^(0\.|127\.|169\.254\.|2(2[4-9]|[3-5]\d)\.|fe80:|ff|::1?$)/.test(address))
    return address;
  const problem = `'${text}' is not an IP address at which other hosts can reach this machine`;
  throw invalidField('public-address', problem);
}

export function givenDnsName(given: string): string {
  const name = plainValue(given).toLowerCase().replace(/\.$/, '');
  if (dnsNameSchema.safeParse(name).success && !/(^|\.)localhost$/.test(name)) return name;
  throw invalidField('dns-name', `'${given}' is not a name such as m1.example.com`);
}

/** Takes addresses of this machine, and DNS names. */
export function givenOtherAddresses(given: readonly string[]): string[] {
  const all = new Set(given.flatMap((text) => text.match(/[^\s,]+/g) ?? []).map(givenOtherAddress));
  // The list of managers may have this one's first address too.
  if (all.size < maxManagerAddresses) return [...all];
  throw invalidField('other-address', `expected at most ${maxManagerAddresses - 1}`);
}

function givenOtherAddress(given: string): string {
  const text = plainValue(given).toLowerCase();
  const parsed = parseAddress(text.replace(/\/\d+$/, '').replace(/^\[(.*)\]$/, '$1'));
  const wanted = parsed.ok ? formatAddress(parsed.value) : text.replace(/\.$/, '');
  const isOwn = ownAddresses().some(({ address }) => address === wanted);
  if (isOwn || dnsNameSchema.safeParse(wanted).success) return wanted;
  throw invalidField(
    'other-address',
    `expected a DNS name, or an address of this machine that other hosts reach, without a scheme or a port; not '${given}'`,
  );
}

/** `usual`: the address that this machine already uses in another cluster. */
export async function chooseAddress(usual: string | undefined, mayAsk: boolean): Promise<string> {
  const own = ownAddresses();
  if (usual !== undefined && own.some(({ address }) => address === usual)) return usual;
  const candidates = candidatesOf(own);
  if (candidates.length === 1) return candidates[0]?.address ?? '';
  if (candidates.length === 0 || !mayAsk || !process.stdin.isTTY || !stderr.isTerminal) {
    const message = `Cannot choose the address at which other hosts reach this machine; it has ${listed(candidates)}`;
    const hint = 'Give one with --address.';
    throw new SkeinError('invalid_request', message, { field: 'address', hint });
  }
  for (const [at, each] of candidates.entries()) stderr.line(`  ${at + 1}  ${listed([each])}`);
  const answer = await stderr.ask('At which address do other hosts reach this machine? ');
  const numbered = /^\s*\d+\s*$/.test(answer) ? candidates[Number(answer) - 1] : undefined;
  return numbered?.address ?? givenAddress(answer, own);
}

/**
 * Throws if a repeated command asks for other choices. Only its addresses and own ports can change.
 */
export function demandSameChoices(
  host: HostDescription,
  options: HostOptions & { readonly store?: string | undefined },
): void {
  const { hostId, store } = options;
  const choices = [
    ['host-id', hostId === undefined ? undefined : hostIdOf(hostId), host.hostId],
    ['store', store, host.store ?? 'its own'],
  ] as const;
  for (const [field, given, kept] of choices) {
    if (given === undefined || given === kept) continue;
    const message = `This machine is already set up, with another ${field}: ${kept}`;
    throw new SkeinError('already_set_up', message, { field });
  }
}

export const dryRunText = ({ hostId, address }: Pick<HostDescription, 'hostId' | 'address'>) =>
  `dry run for host ${hostId} at ${address}: nothing was changed`;
