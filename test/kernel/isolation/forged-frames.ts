// Forged VXLAN frames, whole or in fragments, from a host outside of the network, and checks of a host's connection tracking. Used by
// closed-scenario.ts with its hosts and endpoints.

import { execFileSync } from 'node:child_process';
import { heard } from './greetings';

/** Perl program that sends raw packets with their IP headers. */
const rawSender = `socket(S,AF_INET,SOCK_RAW,255)||die;setsockopt(S,SOL_SOCKET,SO_BROADCAST,1)||die;
  for(@ARGV[1..$#ARGV]){send(S,pack('H*',$_),0,pack_sockaddr_in(0,inet_aton($ARGV[0])))||die}`;

interface Forgery {
  readonly to: string;
  /** Where the datagram is split into two fragments. */
  readonly cut?: number;
  /** VNI and length of the first fragment, if they differ from the original. */
  readonly first?: { readonly vni: number; readonly length: number };
}

const forgeries: Readonly<Record<string, Forgery>> = {
  whole: { to: '192.0.2.1' },
  'to everybody': { to: '192.0.2.255' },
  'in fragments': { to: '192.0.2.1', cut: 24 },
  'in fragments, the first without a VNI': { to: '192.0.2.1', cut: 8 },
  // The kernel keeps 8 bytes of a first fragment of 15 bytes, so the VNI in that fragment is not the frame's.
  'in fragments, the first with another VNI': {
    to: '192.0.2.1',
    cut: 8,
    first: { vni: 200, length: 15 },
  },
};

/** The kinds of forged frames that are received. */
export async function forgers(): Promise<string[]> {
  const through: string[] = [];
  for (const [name, forgery] of Object.entries(forgeries)) {
    if (await heard({ from: 'h3', to: 'a' }, forged(forgery))) through.push(name);
  }
  return through;
}

/** Sends an ARP probe (RFC 5227) and a datagram from 0.0.0.0, as a DHCP client does, from the endpoint a. */
export function sendWithoutAddress(): void {
  const payload = udp(67, Buffer.from('hello'));
  const request = ip({ from: '0.0.0.0', to: '255.255.255.255', id: 1, fragment: 0, payload });
  const probe = '0806 0001 0800 06 04 0001 02420a010005 00000000 000000000000 0a010005';
  const frames = [probe.replaceAll(' ', ''), `0800${request.toString('hex')}`];
  const sender = `socket(S,17,SOCK_RAW,0)||die;my $to=pack('Sni@20',17,0,0+\`ip -o link show eth0\`);
    for(@ARGV){send(S,pack('H*','ffffffffffff02420a010005'.$_),0,$to)||die}`;
  execFileSync('nsenter', ['--net=/run/netns/a', 'perl', '-MSocket', '-e', sender, ...frames]);
}

/** Makes each datagram's id unique, so that fragments of different datagrams are never combined. */
let lastId = 0;

/** A program that sends four forged frames from h3, which contain a datagram from b to a. */
export function forged(forgery: Forgery): string {
  const packets = [1, 2, 3, 4].flatMap(() => packetsOf(forgery, (lastId += 1)));
  const argv = JSON.stringify(['-MSocket', '-e', rawSender, forgery.to, ...packets]);
  return `require('child_process').execFileSync('perl',${argv})`;
}

function packetsOf({ to, cut, first }: Forgery, id: number): string[] {
  const whole = datagram(100);
  const packet = (payload: Buffer, fragment: number) =>
    ip({ from: '192.0.2.3', to, id, fragment, payload }).toString('hex');
  if (cut === undefined) return [packet(whole, 0)];
  const begin = first === undefined ? whole.subarray(0, cut) : shown(first);
  return [packet(begin, 0x2000), packet(whole.subarray(cut), cut / 8)];
}

const shown = ({ vni, length }: { vni: number; length: number }) =>
  datagram(vni).subarray(0, length);

const datagram = (vni: number): Buffer => udp(4789, vxlanPayload(vni, 'hello'));

/** A VXLAN header and a frame with a datagram from b to a. */
export function vxlanPayload(vni: number, text: string): Buffer {
  const inner = udp(9, Buffer.from(text));
  const frame = Buffer.concat([
    Buffer.from('02420a01000502420a0100060800', 'hex'),
    ip({ from: '10.1.0.6', to: '10.1.0.5', id: 1, fragment: 0, payload: inner }),
  ]);
  const header = Buffer.alloc(8);
  header[0] = 0x08;
  header.writeUInt32BE(vni << 8, 4);
  return Buffer.concat([header, frame]);
}

function udp(port: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(8);
  header.writeUInt16BE(40_000, 0);
  header.writeUInt16BE(port, 2);
  header.writeUInt16BE(8 + payload.length, 4);
  return Buffer.concat([header, payload]);
}

function ip(of: { from: string; to: string; id: number; fragment: number; payload: Buffer }) {
  const header = Buffer.alloc(20);
  header[0] = 0x45;
  header.writeUInt16BE(20 + of.payload.length, 2);
  header.writeUInt16BE(of.id, 4);
  header.writeUInt16BE(of.fragment, 6);
  header[8] = 64;
  header[9] = 17;
  header.set(of.from.split('.').map(Number), 12);
  header.set(of.to.split('.').map(Number), 16);
  let sum = 0;
  for (let at = 0; at < 20; at += 2) sum += header.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  header.writeUInt16BE(~sum & 0xffff, 10);
  return Buffer.concat([header, of.payload]);
}

const hooks = ['input', 'output', 'forward'] as const;

/** Translates addresses on a host as Docker does, which turns on connection tracking, and counts tracked and untracked VXLAN packets. */
export function trackConnections(host: string): void {
  const counting = hooks.map(
    (hook) => `
      counter ${hook} { }
      counter ${hook}-not { }
      chain ${hook}-port {
        ct state untracked counter name ${hook}-not accept
        counter name ${hook}
      }
      chain ${hook} {
        type filter hook ${hook} priority 100
        udp dport 4789 goto ${hook}-port
      }`,
  );
  const text = `
    table ip nat {
      chain postrouting {
        type nat hook postrouting priority 100
        ip saddr 172.17.0.0/16 masquerade
      }
    }
    table inet watch {${counting.join('')}
    }
  `;
  nft(host, ['-f', '-'], text);
}

/** Whether tracked and untracked packets have passed each hook since the last call. */
export function trackedAt(host: string): Record<string, { tracked: boolean; untracked: boolean }> {
  const text = nft(host, ['reset', 'counters', 'table', 'inet', 'watch']);
  const passed = (name: string) =>
    Number(new RegExp(`counter ${name} \\{\\s*packets (\\d+)`).exec(text)?.[1]) > 0;
  return Object.fromEntries(
    hooks.map((hook) => [hook, { tracked: passed(hook), untracked: passed(`${hook}-not`) }]),
  );
}

export function nft(host: string, args: readonly string[], input = ''): string {
  // Older releases of nft can't read from a socket, which is what Node gives to a child process.
  const argv = [`--net=/run/netns/${host}`, 'sh', '-c', 'cat | nft "$@"', 'sh', ...args];
  return execFileSync('nsenter', argv, { input, encoding: 'utf8' });
}
