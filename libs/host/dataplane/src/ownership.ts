// Which objects are Skein's to remove when no feature wants them. Links and tables of other programs stay.

import { hostNetns, isMarked, isTunnelNetns, type Ownership } from '@skein/kernel';
import { fastPathPurpose } from './fast-path';
import { httpsPurpose, httpsTable } from './https-port';
import { memberTable } from './overlay/member-filter';
import { probeDevice, probePurpose } from './overlay/probes';
import { proxiesTable } from './policy/proxied-ports';
import { mappedPortsLink } from './services/mapped-ports';
import { portsTable } from './services/published-ports';
import { uplinkTable } from './uplink/uplink-host';
import { bridgeName, deviceLink, isVethName, isVxlanName } from './names';
import { uplinkName } from './uplink-plan';
import { bridgeGuardPurpose, bridgeGuardTables } from './policy/bridge-guard';
import { devicePurpose } from './devices/device-entry';

/** The start of the names of Skein's tables in a namespace. */
export function tablePrefixIn(netns: string, netnsPrefix: string): string {
  return netns === hostNetns ? netnsPrefix : 'skein-';
}

export function ownershipOf(netnsPrefix: string): Ownership {
  const hostTables = [memberTable(netnsPrefix), uplinkTable(netnsPrefix)];
  return (object, all) => {
    if ('table' in object) {
      if (isTunnelNetns(object.netns)) return 'tunnel';
      if (object.netns !== hostNetns) return object.kind === 'chain' ? 'source' : 'filter';
      if (object.table === portsTable(netnsPrefix)) return 'published';
      if (object.table === httpsTable(netnsPrefix)) return httpsPurpose;
      if (object.table === proxiesTable(netnsPrefix)) return 'mapped ports';
      if (bridgeGuardTables(netnsPrefix).includes(object.table)) return bridgeGuardPurpose;
      if (!hostTables.includes(object.table)) return null;
      if (object.table !== memberTable(netnsPrefix)) return 'uplink';
      return object.kind === 'element' || object.kind === 'counter' ? 'member' : 'underlay';
    }
    switch (object.kind) {
      case 'link':
        if (object.name === deviceLink) return devicePurpose;
        // Invariant (P9): an encrypted network loses its clear device, also if the agent was away when that was decided.
        if (isVxlanName(object.name)) return 'vxlan';
        // By name, since the device of a program that hangs is of no known type.
        if (isTunnelNetns(object.netns) && object.name.startsWith('wg')) return 'tunnel';
        return isVethName(object.name) ? 'veth' : object.name === uplinkName ? 'uplink' : null;
      case 'forwarding': {
        // The table is written before forwarding is turned on, and removed after it is turned off.
        const hasTable = all.some(
          (each) => each.kind === 'table' && each.table === uplinkTable(netnsPrefix),
        );
        return hasTable && object.isOn && object.devices.length > 0 ? 'uplink' : null;
      }
      case 'address':
        if (object.device === mappedPortsLink) return object.kind;
        return object.device === bridgeName ? 'gateway' : null;
      case 'route':
        return isMarked(object) ? object.kind : null;
      case 'neighbor':
        if (object.device === probeDevice) return probePurpose;
        if (isVxlanName(object.device)) return object.kind;
        return [bridgeName, mappedPortsLink].includes(object.device) ? object.kind : null;
      case 'fastPath':
        return object.state === 'foreign' ? null : fastPathPurpose;
      case 'peer':
        return object.device === deviceLink ? devicePurpose : 'tunnel';
      case 'namespace':
      case 'rule':
      case 'translation':
      case 'fdb':
      case 'flood':
        return object.kind;
      default:
        return null;
    }
  };
}
