// What identifies an object within its namespace, and which other objects it needs.

import { hostNetns, type KernelObject, type PortRange, type RoutingRule } from './objects';

export const namespaceKey = 'namespace';

/** Two objects with the same key can't both exist in one namespace. */
export function keyOf(object: KernelObject): string {
  switch (object.kind) {
    case 'namespace':
      return namespaceKey;
    case 'sysctl':
    case 'link':
      return `${object.kind} ${object.name}`;
    case 'port':
    case 'interface':
      return `${object.kind} ${object.device}`;
    case 'fastPath':
      return `fast path on ${object.device}`;
    case 'peer':
      return `peer ${object.publicKey} on ${object.device}`;
    case 'address':
    case 'neighbor':
      return `${object.kind} ${object.address} on ${object.device}`;
    case 'route': {
      const { prefix, gateway, device, routeTable } = object;
      if (routeTable !== undefined) return `route ${prefix} in table ${routeTable}`;
      if (object.source !== undefined) return `route ${prefix}`;
      const to = `${prefix}${gateway ? ` via ${gateway}` : ''}`;
      const end = object.isOfHostEnd ? "the host's end of " : '';
      return `route ${to} on ${end}${device}`;
    }
    case 'rule':
      return `rule ${object.family} ${object.priority} ${matchOf(object)} to table ${object.routeTable}`;
    case 'forwarding':
      return `forwarding ${object.family}`;
    case 'fdb':
      return `fdb ${object.mac}`;
    case 'flood':
      return `flood ${object.destination}`;
    case 'portCheck':
    case 'translation':
      return `${object.kind} ${object.address}${portsText(object.ports)}`;
    case 'table':
      return `table ${object.table}`;
    case 'chain':
    case 'set':
    case 'counter':
      return `${object.kind} ${object.table} ${object.name}`;
    case 'element':
      return `element ${object.table} ${object.set} ${object.key}`;
  }
}

/** In the syntax of `ip rule`. */
export function matchOf({ mark, mask, fromDevice }: RoutingRule): string {
  const bits = [mark, mask].flatMap((value) =>
    value === undefined ? [] : `0x${value.toString(16)}`,
  );
  return [
    ...(mark === undefined ? [] : [`fwmark ${bits.join('/')}`]),
    ...(fromDevice === undefined ? [] : [`iif ${fromDevice}`]),
  ].join(' ');
}

function portsText(ports: PortRange | undefined): string {
  if (ports === undefined) return '';
  const { protocol, first, count } = ports;
  return ` ${first}${count === 1 ? '' : `-${first + count - 1}`}/${protocol}`;
}

/** Keys of the objects without which it can't exist. The kernel may delete it when one of them is deleted or changed. */
export function needsOf(object: KernelObject): string[] {
  switch (object.kind) {
    case 'namespace':
    case 'forwarding':
    case 'portCheck':
      return [];
    case 'translation':
      return object.netns === hostNetns ? [] : [namespaceKey];
    case 'sysctl':
      return [object.device === undefined ? namespaceKey : `link ${object.device}`];
    case 'rule':
    case 'link':
    case 'table':
      return [namespaceKey];
    case 'port':
      return [`link ${object.device}`, `link ${object.bridge}`];
    case 'neighbor':
      return [object.otherEndOf ? `interface ${object.otherEndOf}` : `link ${object.device}`];
    case 'peer':
    case 'interface':
    case 'address':
    case 'flood':
    case 'fastPath':
      return [`link ${object.device}`];
    case 'route': {
      const { device, source, address = source && `${source}/32` } = object;
      if (object.isOfHostEnd) return [`interface ${device}`];
      return [
        `${object.isOnPort ? 'port' : 'link'} ${device}`,
        ...(address === undefined ? [] : [`address ${address} on ${device}`]),
      ];
    }
    case 'fdb':
      return object.port === null ? [`link ${object.tunnel?.device}`] : [`port ${object.port}`];
    case 'chain': {
      const device = object.hook?.device;
      return [`table ${object.table}`, ...(device === undefined ? [] : [`link ${device}`])];
    }
    case 'set':
    case 'counter':
      return [`table ${object.table}`];
    case 'element': {
      const { table, set, counter, value, portCheck } = object;
      const chain = value?.match(/^(?:goto|jump) (.+)/)?.[1];
      return [
        `set ${table} ${set}`,
        ...(counter === undefined ? [] : [`counter ${table} ${counter}`]),
        ...(chain === undefined ? [] : [`chain ${table} ${chain}`]),
        ...(portCheck === undefined ? [] : [portCheck]),
      ];
    }
  }
}
