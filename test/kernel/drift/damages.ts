// The ways in which an administrator or another program may change or delete each kind of object, as shell commands by name.

import { existsSync } from 'node:fs';
import { hostNetns, isTunnelNetns, type Chain, type KernelObject, type Link } from '@skein/kernel';
import { makeKey, wg } from '../../support/wireguard';

type Damages = Record<string, string>;

const otherMac = '02:99:99:99:99:99';

export function damagesOf(object: KernelObject): Damages {
  const inside = object.netns === hostNetns ? '' : `ip netns exec ${object.netns} `;
  const [ip, bridge] = [`${inside}ip`, `${inside}bridge`];
  const nft = (commands: string): string => `${inside}nft "${commands}"`;
  switch (object.kind) {
    case 'namespace':
      // Programs and devices inside stay, and keep it alive.
      if (isTunnelNetns(object.netns)) return { 'tunnel deleted': `ip netns del ${object.netns}` };
      // With its links, since the kernel frees their VNI and names only some time after the namespace.
      return { deleted: `${ip} link del group 83; ip netns del ${object.netns}` };
    case 'sysctl': {
      const path = `/proc/sys/${object.name}`;
      const write = `${object.isOfHostEnd ? '' : inside}sh -c 'echo ${object.value === '0' ? 1 : 0} >${path}'`;
      if (object.device !== undefined)
        return { [object.isOfHostEnd ? 'of the host' : 'of a link']: write };
      return existsSync(path) ? { changed: write } : {};
    }
    case 'forwarding': {
      const device = object.family === 'ipv4' ? object.devices[0]?.name : 'all';
      if (!object.isOn || object.devices.length === 0) return {};
      return {
        [object.family]: `echo 0 >/proc/sys/net/${object.family}/conf/${device}/forwarding`,
      };
    }
    case 'fastPath':
      return { deleted: `${inside}tc qdisc del dev ${object.device} clsact` };
    case 'link':
      return ofLink(object, ip);
    case 'port': {
      const set = `${ip} link set ${object.device}`;
      return {
        released: `${set} nomaster`,
        down: `${set} down`,
        learning: `${set} type bridge_slave learning on`,
        [object.isHairpin ? 'hairpin off' : 'hairpin on']:
          `${set} type bridge_slave hairpin ${object.isHairpin ? 'off' : 'on'}`,
        ...(object.isIsolated && { 'not isolated': `${set} type bridge_slave isolated off` }),
        flooding: `${set} type bridge_slave flood on`,
        suppression: `${set} type bridge_slave neigh_suppress ${object.suppressesNeighbors ? 'off' : 'on'}`,
      };
    }
    case 'peer': {
      const device = wg('set', object.netns, object.device);
      const set = `${device} peer ${object.publicKey}`;
      return {
        deleted: `${set} remove`,
        added: `${device} peer ${makeKey()} allowed-ips ${object.allowed[0]}`,
        'addresses deleted': `${set} allowed-ips ''`,
        'address added': `${set} allowed-ips ${object.allowed.join()},0.0.0.0/0`,
        keepalive: `${set} persistent-keepalive 77`,
      };
    }
    case 'interface': {
      const isProbe = object.sandbox === object.netns;
      if (object.sandbox === hostNetns) {
        return {
          "host's end down": 'ip link set skup100 down',
          "host's address deleted": `ip addr del ${object.addresses[0]} dev skup100`,
        };
      }
      const [there, name] = isProbe
        ? [ip, 'probe1']
        : [`nsenter --net=${object.sandbox} ip`, 'eth0'];
      return {
        down: `${there} link set ${name} down`,
        mac: `${there} link set ${name} address ${otherMac}`,
        mtu: `${there} link set ${name} mtu 1300`,
        'address deleted': `${there} addr del ${object.addresses.at(-1)} dev ${name}`,
        ...(isProbe ? {} : { 'route deleted': `${there} route del 10.2.0.0/24` }),
        ...(isProbe ? {} : { 'default route deleted': `${there} route del default` }),
        ...(isProbe ? {} : { moved: `${there} link set eth0 name moved0 netns 1` }),
      };
    }
    case 'address':
      return { deleted: `${ip} addr del ${object.address} dev ${object.device}` };
    case 'route': {
      const { prefix, device, gateway, routeTable } = object;
      if (object.isOfHostEnd) return { "host's deleted": `ip route del ${prefix}` };
      const route = `${prefix} dev ${device} ${routeTable ? `table ${routeTable}` : ''}`;
      return { [`${gateway ? 'gateway' : 'plain'} deleted`]: `${ip} route del ${route}` };
    }
    case 'rule':
      return { deleted: `${ip} -${object.family.at(-1)} rule del priority ${object.priority}` };
    case 'neighbor': {
      const entry = `${object.address} dev ${object.device}`;
      return {
        deleted: `${ip} neigh del ${entry}`,
        mac: `${ip} neigh replace ${entry} lladdr ${otherMac} nud permanent`,
        'not permanent': `${ip} neigh replace ${entry} lladdr ${object.mac} nud stale`,
      };
    }
    case 'fdb': {
      const { mac, port, tunnel } = object;
      if (tunnel?.device === 'vxlan1') {
        const clear = `${bridge} fdb replace ${mac} dev vxlan0 self static dst ${tunnel.destination}`;
        const moved = `${bridge} fdb del ${mac} dev vxlan1 self; ${clear} master`;
        return { 'on both devices': clear, 'on the other device': moved };
      }
      return {
        deleted: `${bridge} fdb del ${mac} dev ${port} master`,
        'other port': `${bridge} fdb replace ${mac} dev ${port === 'vxlan0' ? 'probe0' : 'vxlan0'} master static`,
        [tunnel ? 'other vtep' : 'tunnel added']:
          `${bridge} fdb replace ${mac} dev vxlan0 self static dst 192.0.2.9`,
        ...(tunnel && { 'tunnel deleted': `${bridge} fdb del ${mac} dev vxlan0 self` }),
      };
    }
    case 'flood': {
      const row = `00:00:00:00:00:00 dev ${object.device} self dst ${object.destination}`;
      return {
        deleted: `${bridge} fdb del ${row}`,
        'other port': `${bridge} fdb del ${row}; ${bridge} fdb append ${row} port 77`,
      };
    }
    // A program's socket and a stray flow have their own scenarios.
    case 'portCheck':
    case 'translation':
      return {};
    case 'table':
      return {
        deleted: nft(`delete table ${object.table}`),
        flushed: nft(`flush table ${object.table}`),
        dormant: nft(`add table ${object.table} { flags dormant; }`),
      };
    case 'chain':
      return ofChain(object, inside);
    // The kernel deletes sets and counters only when no rule or element names them.
    case 'set': {
      const set = `${object.type.includes(':') ? 'map' : 'set'} ${object.table} ${object.name}`;
      const deleted = nft(`flush table ${object.table}; delete ${set}`);
      return {
        deleted,
        'other type': `${deleted}; ${nft(`add set ${object.table} ${object.name} { type mark; }`)}`,
      };
    }
    case 'counter': {
      const unused = object.name.startsWith('sk-from-')
        ? `flush map ${object.table} sk-version4-100`
        : `flush table ${object.table}`;
      return { deleted: `${nft(unused)}; ${nft(`delete counter ${object.table} ${object.name}`)}` };
    }
    case 'element': {
      const element = `element ${object.table} ${object.set} { ${object.key}`;
      const deleted = nft(`delete ${element} }`);
      if (object.value !== undefined) {
        const [kind, other] = otherValue(object.value);
        return {
          [`other ${kind}`]: `${deleted}; ${nft(`add ${element} : ${other} }`)}`,
          'value deleted': deleted,
        };
      }
      if (object.counter === undefined) return { deleted };
      return {
        'member deleted': deleted,
        'other counter': `${deleted}; ${nft(`add ${element} : sk-strangers }`)}`,
      };
    }
  }
}

function otherValue(value: string): [kind: string, value: string] {
  if (value.startsWith('goto ')) return ['verdict', 'accept'];
  return ['value', value.replace(/.$/, (last) => (last === '9' ? '8' : '9'))];
}

function ofLink(link: Link, ip: string): Damages {
  const { netns, name, type } = link;
  const deleted = `${ip} link del ${name}`;
  return {
    [`${type} deleted`]: deleted,
    [`${type} mtu`]: `${ip} link set ${name} mtu 1300`,
    [`${type} of another type`]: `${deleted}; ${ip} link add ${name} type ${type === 'bridge' ? 'vxlan id 7 dstport 77' : 'bridge'}`,
    ...(type === 'bridge' && {
      down: `${ip} link set ${name} down`,
      mac: `${ip} link set ${name} address ${otherMac}`,
    }),
    ...(name === 'up0' && { 'uplink down': `${ip} link set up0 down`, 'uplink deleted': deleted }),
    ...(type === 'wireguard' && {
      'wireguard down': `${ip} link set ${name} down`,
      key: `wg genkey | ${wg('set', netns, name)} private-key /dev/stdin`,
      port: `${wg('set', netns, name)} listen-port 77`,
    }),
    ...(link.type === 'vxlan' &&
      link.underlay !== undefined && {
        underlay: `${deleted}; ${ip} link add ${name} mtu ${link.mtu} type vxlan id ${link.vni} dstport ${link.udpPort} nolearning`,
      }),
    ...(type === 'vxlan' && {
      'vxlan mac': `${ip} link set ${name} address ${otherMac}`,
      vni: `${deleted}; ${ip} link add ${name} type vxlan id 7 dstport 4789`,
    }),
  };
}

function ofChain({ table, name, hook }: Chain, inside: string): Damages {
  const chain = `${table} ${name}`;
  const nft = (commands: string): string => `${inside}nft "${commands}"`;
  const last = `$(${inside}nft -a list chain ${chain} | sed -n 's/.*# handle //p' | tail -1)`;
  const lastAccepts = nft(`replace rule ${chain} handle ${last} accept`);
  const ofRules = {
    flushed: nft(`flush chain ${chain}`),
    'first rule added': nft(`insert rule ${chain} accept`),
    'last rule deleted': nft(`delete rule ${chain} handle ${last}`),
    'last rule accepts': lastAccepts,
  };
  if (hook === undefined) return ofRules;
  const deleted = nft(`flush chain ${chain}; delete chain ${chain}`);
  const device = hook.device === undefined ? '' : `device ${hook.device}`;
  return {
    ...ofRules,
    deleted,
    policy: nft(`add chain ${chain} { policy drop; }`),
    priority: `${deleted}; ${nft(`add chain ${chain} { type filter hook ${hook.name} ${device} priority 7; }`)}`,
    'without hook': `${deleted}; ${nft(`add chain ${chain}`)}`,
    ...(/^v[0-9a-f]{12}$/.test(name) && { 'last rule of a port accepts': lastAccepts }),
  };
}
