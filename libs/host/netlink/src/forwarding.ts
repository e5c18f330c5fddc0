// Reads and changes whether the host forwards packets.
//
// IPv4 has a switch for each device, so `ip_forward` stays off. IPv6 has only `all/forwarding`. Writing it also writes `default/forwarding`,
// which Skein sets back. Whoever turns forwarding on later, such as Docker, finds it off and sets up the firewall as usual.

import { cidr, isCatchAll } from '@skein/ip';
import {
  hostLinkPrefix,
  hostNetns,
  type Family,
  type Forwarding,
  type LanDevice,
} from '@skein/kernel';
import { getAddresses, parseAddress } from './address-messages';
import { getLink, loopbackIndex, parseLink } from './link-messages';
import type { OpenNamespace } from './open-namespace';
import { getRoutes, parseRouteOfAnyTable } from './route-messages';
import { readSysctl, writeSysctl } from './sysctls';

const nameOf = (family: Family, device: string, setting = 'forwarding'): string =>
  `net/${family}/conf/${device}/${setting}`;
/** False also if the kernel lacks the setting. */
const isOff = (family: Family, device: string): boolean =>
  readSysctl(nameOf(family, device)) === '0';
const isLeftToSkein = (family: Family): boolean =>
  isOff(family, family === 'ipv4' ? 'all' : 'default');

export async function readForwarding(host: OpenNamespace): Promise<Forwarding[]> {
  const families = ['ipv4', 'ipv6'] as const;
  const lan = families.some(isLeftToSkein) ? await lanDevices(host) : [];
  return families.map((family) => {
    const devices = isLeftToSkein(family) ? lan : [];
    const switches = family === 'ipv4' ? devices.map(({ name }) => name) : ['all'];
    const isOn = !switches.some((name) => isOff(family, name));
    return { kind: 'forwarding', netns: hostNetns, family, isOn, devices };
  });
}

/** Those with an address. A bridge without a default route is taken for one of local containers or virtual machines. */
async function lanDevices(host: OpenNamespace): Promise<LanDevice[]> {
  const addressed = new Set(
    await host.socket.list(getAddresses, (body) => parseAddress(body)?.index),
  );
  const links = [...addressed]
    .flatMap((index) => (index === loopbackIndex ? [] : (host.link(index) ?? [])))
    .filter(({ name }) => !name.startsWith(hostLinkPrefix))
    .map(({ name, index, type }) => ({ name, index, isBridge: type === 'bridge' }));
  if (!links.some(({ isBridge }) => isBridge)) return links;
  const leadOut = await host.socket.list(getRoutes, (body) => {
    const found = parseRouteOfAnyTable(body);
    return found && isCatchAll(cidr(found.route.prefix)) ? found.index : undefined;
  });
  return links.filter(({ index, isBridge }) => !isBridge || leadOut.includes(index));
}

export function changeForwarding(
  host: OpenNamespace,
  { family, devices }: Forwarding,
  isOn: boolean,
): void {
  const isSkeins = isLeftToSkein(family);
  if (family === 'ipv4') {
    for (const { name } of isSkeins ? devices : [])
      writeSysctl(nameOf(family, name), isOn ? '1' : '0');
  } else if (isOn && isOff(family, 'all')) {
    // With 1, the kernel would delete the routes of router advertisements now, and ignore further ones.
    for (const { name } of devices) {
      const setting = nameOf(family, name, 'accept_ra');
      if (readSysctl(setting) === '1') writeSysctl(setting, '2');
    }
    const links = host.socket.listNow(getLink(), parseLink).map(({ name }) => name);
    const unchanged = ['default', ...links].filter((name) => isOff(family, name));
    writeSysctl(nameOf(family, 'all'), '1');
    // A device's own switch only decides whether it behaves as a router towards its neighbors.
    for (const name of unchanged) writeSysctl(nameOf(family, name), '0');
  } else if (!isOn && isSkeins && !hasLocalBridge(host, devices)) {
    writeSysctl(nameOf(family, 'all'), '0');
  }
}

/** Podman writes no setting that is on already, so its IPv6 networks may rely on Skein's. */
function hasLocalBridge(host: OpenNamespace, lan: readonly LanDevice[]): boolean {
  return host.socket
    .listNow(getAddresses, parseAddress)
    .filter(
      ({ address, index }) => address.includes(':') && !lan.some((each) => each.index === index),
    )
    .some(({ index }) => host.link(index)?.type === 'bridge');
}
