// The nftables rules for a network's ports: an endpoint can send only from its own MAC and addresses, in IP, ARP and
// neighbor discovery, and its TCP connections get the maximum segment size that fits. Each port has its own chain at
// its ingress hook, so a frame passes one hook without a lookup. Only creates and parses text.

import { addressBytes, address } from '@skein/ip';
import { vxlanName, type ObservedFilter, type Source } from '@skein/vxlan';
import { tags } from './underlay-rules';

const table = 'netdev skein-sources';
/** The table of an earlier version. It would block new ports. */
const formerTable = 'bridge skein-sources';

/** Size of the IPv4 and TCP headers, and of the IPv6 and TCP headers, without options. */
const tcpHeaders = { ip: 40, ip6: 60 };

/**
 * Every rule has its own comment. It identifies existing rules, because versions of nftables print rules differently.
 */
type Rule = readonly [text: string, comment: string];

/** The rules that all ports share. They are changed in place, so ports are never without them. */
function sharedRules(mtu: number): readonly (readonly [chain: string, rules: readonly string[]])[] {
  const clamp = (size: number) =>
    `tcp flags & (syn | rst) == syn tcp option maxseg size > ${size} tcp option maxseg size set ${size}`;
  return [
    [
      'spoofed',
      [
        // ARP probes (RFC 5227), as Docker 28 sends them, and DHCP requests claim no address, so they are not counted.
        'arp saddr ip 0.0.0.0 drop',
        'ip saddr 0.0.0.0 drop',
        'counter name spoofed drop',
      ],
    ],
    ['version4', [clamp(mtu - tcpHeaders.ip)]],
    [
      'version6',
      [
        // Endpoints are neither routers nor may they redirect traffic.
        'icmpv6 type { nd-router-advert, nd-redirect } goto spoofed',
        clamp(mtu - tcpHeaders.ip6),
      ],
    ],
    // Frames that passed the host's filter as those of another VNI. Without that filter, no frame has a tag.
    [
      vxlanName,
      [
        `meta priority ${tags.accepted} accept`,
        `meta priority ${tags.direct} drop`,
        `meta priority ${tags.indirect} drop`,
      ],
    ],
  ];
}

/**
 * Sorted by how frequent the frames are. MAC and protocol are compared as one number at their position in the frame,
 * and so are addresses: with their names, nftables would add a comparison of the protocol to each.
 */
function portRules({ mac, addresses }: Omit<Source, 'port'>): Rule[] {
  const ip4 = addresses.filter((text) => !text.includes(':'));
  const ip6 = addresses.filter((text) => text.includes(':'));
  return [
    ...ip4.flatMap((own): Rule[] => {
      const from = `@ll,48,64 ${hexOfMac(mac)}0800 @nh,96,32 ${hexOf(own)}`;
      return [
        // The position of TCP's SYN flag. Only packets with it need the segment size. Other protocols may have that
        // bit set too, and then just take the longer path.
        [`${from} @th,104,8 & 0x02 == 0x00 accept`, `no syn from ${own}`],
        [`${from} goto version4`, `ip ${own}`],
      ];
    }),
    // The sender in the frame's header and the one in the ARP message can differ, so both are compared.
    ...ip4.map((own): Rule => [
      `ether saddr ${mac} arp saddr ether ${mac} arp saddr ip ${own} accept`,
      `arp ${own}`,
    ]),
    // The kernel also answers for addresses of other interfaces, for example a network's probe for the gateways. That
    // is not spoofing, so it is not counted.
    ...(ip4.length === 0 ? [['ether type arp drop', 'unwanted arp'] as const] : []),
    ...(ip6.length === 0 ? [] : advertisementRules(mac, ip6)),
    ...ip6.map((own): Rule => [
      `@ll,48,64 ${hexOfMac(mac)}86dd @nh,64,128 ${hexOf(own)} goto version6`,
      `ip ${own}`,
    ]),
    // Every interface with IPv6 enabled sends these. That is not spoofing, so they are not counted.
    ['ip6 saddr { ::, fe80::/10 } drop', 'unwanted'],
    ['goto spoofed', 'all else'],
  ];
}

function advertisementRules(mac: string, addresses: readonly string[]): Rule[] {
  const advertisement = 'icmpv6 type nd-neighbor-advert';
  const own = addresses.map(hexOf).join(', ');
  return [
    [`${advertisement} @th,64,128 != { ${own} } goto spoofed`, 'advertised address'],
    // An endpoint that is asked at its own MAC may answer without the MAC option, which changes no neighbor entry. If
    // there is an option, the first one must contain the port's MAC.
    [
      `${advertisement} ip6 length != 24 @th,208,48 != ${hexOfMac(mac)} goto spoofed`,
      'advertised mac',
    ],
  ];
}

function commentOfShared(chain: string, index: number, mtu: number): string {
  return `${chain} ${index} mtu ${mtu}`;
}

function commentOfPort(mac: string, comment: string): string {
  return `${comment} of ${mac}`;
}

/** One batch: creates or repairs the shared rules. The rules of ports stay in force meanwhile. The VXLAN device must exist. */
export function sharedFilter(mtu: number): string {
  const rules = sharedRules(mtu);
  return [
    `table ${formerTable}`,
    `delete table ${formerTable}`,
    `table ${table} {`,
    '  counter spoofed { }',
    ...rules.map(([chain]) => `  chain ${chain} { }`),
    '}',
    emptyChainOf(vxlanName),
    ...rules.map(([chain]) => `flush chain ${table} ${chain}`),
    ...rules.flatMap(([chain, lines]) =>
      lines.map((rule, at) => ruleLine(chain, rule, commentOfShared(chain, at, mtu))),
    ),
    '',
  ].join('\n');
}

/** One batch that replaces the port's rules. The port must exist. */
export function filterOfPort(source: Source): string {
  const { port, mac } = checked(source);
  return [
    emptyChainOf(port),
    ...portRules(source).map(([rule, comment]) =>
      ruleLine(port, rule, commentOfPort(mac, comment)),
    ),
    '',
  ].join('\n');
}

function emptyChainOf(port: string): string {
  const hook = `type filter hook ingress device "${port}" priority -200 ; policy accept ;`;
  return `${withoutPort(port)}\nadd chain ${table} ${port} { ${hook} }`;
}

/**
 * The kernel may have deleted the chain with its port. Deleting something that does not exist would fail, so add it
 * first.
 */
export function withoutPort(port: string): string {
  const chain = `chain ${table} ${checkedPort(port)}`;
  return [`add ${chain}`, `flush ${chain}`, `delete ${chain}`].join('\n');
}

function ruleLine(chain: string, rule: string, comment: string): string {
  return `add rule ${table} ${chain} ${rule} comment "${comment}"`;
}

function checked(source: Source): Source {
  const { port, mac, addresses } = source;
  if (!/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(mac)) throw new Error(`'${mac}' is no MAC address`);
  return { port: checkedPort(port), mac, addresses };
}

function checkedPort(port: string): string {
  if (!/^[a-z][a-z0-9]{0,14}$/.test(port)) throw new Error(`'${port}' is no port of a network`);
  return port;
}

function hexOf(text: string): string {
  return `0x${Buffer.from(addressBytes(address(text))).toString('hex')}`;
}

function hexOfMac(mac: string): string {
  return `0x${mac.replaceAll(':', '')}`;
}

/** Parses the output of `nft list ruleset`. Undefined if there is no such table. */
export function parseFilter(ruleset: string): ObservedFilter | undefined {
  const start = ruleset.indexOf(`table ${table} {`);
  if (start < 0) return undefined;
  const text = ruleset.slice(start, ruleset.indexOf('\n}', start));
  const chains = new Map(
    [...text.matchAll(/\tchain (\S+) \{\n((?:\t\t.*\n)*)\t\}/g)].map(([, name = '', body = '']) => [
      name,
      body,
    ]),
  );
  const mtu = Number(/comment "version4 0 mtu (\d+)"/.exec(text)?.[1] ?? 0);
  const hasRules = sharedRules(mtu).every(([chain, rules]) => {
    const wanted = rules.map((_, index) => commentOfShared(chain, index, mtu));
    return commentsIn(chains.get(chain) ?? '').join() === wanted.join();
  });
  const isWhole = hasRules && hasHook(vxlanName, chains.get(vxlanName) ?? '');
  const sources = [...chains].flatMap(([port, body]) => sourceIn(port, body));
  return {
    mtu: isWhole && mtu > 0 ? mtu : null,
    sources: new Map(sources.map((source) => [source.port, source])),
    dropped: Number(/counter spoofed \{\s*packets (\d+)/.exec(text)?.[1] ?? 0),
  };
}

/** Empty for a chain that is incomplete or not a port's. */
function sourceIn(port: string, body: string): Source[] {
  if (!hasHook(port, body)) return [];
  const found = commentsIn(body);
  const mac = / of (\S+)$/.exec(found[0] ?? '')?.[1] ?? '';
  const addresses = found.flatMap((comment) => /^ip (\S+) of /.exec(comment)?.[1] ?? []);
  const wanted = portRules({ mac, addresses }).map(([, comment]) => commentOfPort(mac, comment));
  return found.join() === wanted.join() ? [{ port, mac, addresses }] : [];
}

function hasHook(port: string, body: string): boolean {
  return new RegExp(`hook ingress device(s = \\{)? "?${port}"? `).test(body);
}

function commentsIn(body: string): string[] {
  return [...body.matchAll(/ comment "([^"]*)"/g)].map(([, comment = '']) => comment);
}
