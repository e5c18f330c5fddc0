// Which objects are Skein's to remove when no feature wants them. Links and tables of other programs stay.

import { hostNetns, isMarked, type Ownership } from '@skein/kernel';
import { memberTable } from './features/member-filter';
import { bridgeName, isVethName } from './names';

/** The start of the names of Skein's tables in a namespace. */
export function tablePrefixIn(netns: string, netnsPrefix: string): string {
  return netns === hostNetns ? `${netnsPrefix}members` : 'skein-';
}

export function ownershipOf(netnsPrefix: string): Ownership {
  return (object) => {
    if ('table' in object) {
      if (object.netns !== hostNetns) return object.kind === 'chain' ? 'source' : 'filter';
      if (object.table !== memberTable(netnsPrefix)) return null;
      return object.kind === 'element' || object.kind === 'counter' ? 'member' : 'underlay';
    }
    switch (object.kind) {
      case 'link':
        return isVethName(object.name) ? 'veth' : null;
      case 'address':
        return object.device === bridgeName ? 'gateway' : null;
      case 'route':
        return isMarked(object) ? object.kind : null;
      case 'neighbor':
      case 'proxy':
        return object.device === bridgeName ? object.kind : null;
      case 'namespace':
      case 'rule':
      case 'fdb':
      case 'flood':
        return object.kind;
      default:
        return null;
    }
  };
}
