// Finds out what the machines are, and which of them reach each other. It changes nothing.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { hostDescriptionSchema, type HostDescription } from '@skein/install';
import { crossesInternet } from '@skein/share';
import { candidatesOf, hostIdOf, type OwnAddress } from '../machine/choices';
import { checkFailed } from '../machine/machine-checks';
import { outputOf } from '../machine/programs';
import type { Ssh } from '../ssh/ssh';

/** Exists on a manager until a run has ended. It has the recovery key until that has been shown. */
export const unfinishedPath = '/etc/skein/install-unfinished';

export interface Machine {
  readonly destination: string;
  /** Its id as a host. */
  readonly name: string;
  /** In Debian's words. */
  readonly architecture: string;
  readonly packageKind: 'deb' | 'archive';
  /** Of Skein. Undefined if it is not installed, or only in part. */
  readonly version?: string | undefined;
  readonly nodeVersion?: string | undefined;
  readonly host?: HostDescription | undefined;
  readonly isUp: boolean;
  readonly isUnfinished: boolean;
  /** The address at which ssh has logged in comes first. */
  readonly addresses: readonly OwnAddress[];
  /** The address at which ssh has found it, if that is not one of its own. */
  readonly outsideAddress?: string | undefined;
  readonly hasRuntime: boolean;
  readonly hasFirewall: boolean;
  readonly freeMib: number;
  readonly sshPort: string;
  readonly sshKeys: readonly string[];
}

const factsScript = `set +e; exec 2>/dev/null
  has() { command -v $1 >/dev/null; }
  echo name $(uname -n)
  echo architecture $(dpkg --print-architecture || uname -m)
  echo node $(node --version)
  echo free $(df -Pm /var/tmp /usr /opt | awk 'NR > 1 { print $4 }' | sort -n | head -n 1)
  echo keys $(cut -d ' ' -f 2 /etc/ssh/ssh_host_*_key.pub)
  echo addresses $(ip -o address show scope global | awk '{ print $2 "/" $4 }')
  [ -d /run/systemd/system ] && echo systemd
  has apt-get && [ ! -e /opt/skein ] && echo apt
  dpkg-query -s skein | grep -qE '^Status: .*(half-|unpacked)' || echo version $(skein --version)
  [ -e /etc/skein/host.json ] && echo host "$(tr -d '\\n' </etc/skein/host.json)"
  skein status --json | grep -q '"isUp": true' && echo up
  [ -e ${unfinishedPath} ] && echo unfinished
  { has dockerd || has podman || has containerd; } && echo runtime
  { firewall-cmd --state || iptables -S INPUT | grep -E 'DROP|REJECT' ||
    nft list chains | grep 'hook input.*policy drop'; } >/dev/null && echo firewall
  true`;

const architectures: Record<string, string> = { x86_64: 'amd64', aarch64: 'arm64' };

export async function survey(ssh: Ssh): Promise<Machine> {
  const { destination } = ssh;
  const login = await ssh.connect();
  const lines = (await ssh.run(factsScript)).split('\n');
  const facts = new Map(lines.map((line) => [line.split(' ')[0], line.split(' ').slice(1)]));
  const word = (name: string): string | undefined => facts.get(name)?.[0];
  if (!facts.has('systemd'))
    throw checkFailed(`${destination} does not run systemd`, 'Skein needs Linux with systemd.');
  const described = facts.get('host')?.join(' ');
  const host = described ? hostDescriptionSchema.parse(JSON.parse(described)) : undefined;
  const own = (facts.get('addresses') ?? []).map((item) => {
    const [device = '', address = ''] = item.split('/');
    return { device, address };
  });
  const isFirst = ({ address }: OwnAddress) => Number(address === (host ?? login).address);
  const candidates = own.filter((item) => isFirst(item) || candidatesOf(own).includes(item));
  const found = await addressInConfiguration(destination);
  const isOutside = !own.some(({ address }) => address === found);
  const architecture = word('architecture') ?? '';
  return {
    destination,
    name: host?.hostId ?? hostIdOf(undefined, word('name')),
    architecture: architectures[architecture] ?? architecture,
    packageKind: facts.has('apt') ? 'deb' : 'archive',
    version: word('version'),
    nodeVersion: word('node'),
    host,
    isUp: facts.has('up'),
    isUnfinished: facts.has('unfinished'),
    addresses: candidates.toSorted((one, other) => isFirst(other) - isFirst(one)),
    outsideAddress: host?.publicAddress ?? (isOutside ? found : undefined),
    hasRuntime: facts.has('runtime'),
    hasFirewall: facts.has('firewall'),
    freeMib: Number(word('free')),
    sshPort: login.port,
    sshKeys: facts.get('keys') ?? [],
  };
}

/** Undefined for a name that only a jump host knows, and for a tunnel. */
async function addressInConfiguration(destination: string): Promise<string | undefined> {
  const settings = await outputOf('ssh', '-G', '--', destination);
  const [, name = ''] = /^hostname (.*)$/m.exec(settings ?? '') ?? [];
  const found = await lookup(name, { order: 'ipv4first' }).catch(() => undefined);
  return /^(127\.|::1$)/.test(found?.address ?? '') ? undefined : found?.address;
}

/** A path from one machine to an address of another. */
export interface Path {
  readonly from: string;
  readonly to: string;
  readonly address: string;
  /** The address from which `from` sends. */
  readonly source: string;
  readonly isOpen: boolean;
}

/** The key tells two machines with one private address apart. A firewall may allow only a ping. */
const probeScript = `probe() {
  source=$(ip -o route get $2 | sed -n 's/.* src \\([^ ]*\\).*/\\1/p')
  answer=$(ssh-keyscan -T 3 -p $3 $2 | awk '!/^#/ { print $3; exit }')
  [ -n "$answer" ] || [ "$source" = $2 ] || ! ping -c 1 -W 1 $2 >/dev/null || answer=ping
  [ -z "$source" ] || echo $1 $2 $source $answer
} 2>/dev/null`;

export async function pathsFrom(ssh: Ssh, from: Machine, all: readonly Machine[]): Promise<Path[]> {
  const others = new Map(all.filter((other) => other !== from).map((to) => [to.name, to]));
  const probes = [...others.values()].flatMap(({ name, addresses, outsideAddress = '', sshPort }) =>
    [...addresses.map(({ address }) => address), outsideAddress]
      .filter((address) => isIP(address) !== 0)
      .map((address) => `probe ${name} ${address} ${Number(sshPort)} &`),
  );
  const output = await ssh.run(['set +e', probeScript, ...probes, 'wait'].join('\n'));
  return (output.match(/.+/g) ?? []).map((line) => {
    const [to = '', address = '', source = '', answer = ''] = line.split(' ');
    const isAnswered = answer === 'ping' || others.get(to)!.sshKeys.includes(answer);
    return { from: from.name, to, address, source, isOpen: isAnswered || crossesInternet(address) };
  });
}
