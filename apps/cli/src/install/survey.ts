// Finds out what the machines are. It changes nothing.

import { lookup } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import { tryOr } from '@skein/basics';
import { dnsNameSchema } from '@skein/contracts';
import { hostDescriptionSchema, type HostDescription } from '@skein/install';
import { crossesInternet } from '@skein/share';
import * as z from 'zod';
import { candidatesOf, hostIdOf, isLocalDevice, type OwnAddress } from '../machine/choices';
import { partialStates } from '../machine/dpkg';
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
  /** `image`: Skein runs there in a container, and only as a worker. */
  readonly packageKind: 'deb' | 'archive' | 'image';
  /** Of Skein. Undefined if it is not installed, or only in part. */
  readonly version?: string | undefined;
  /** apt must not upgrade Skein there by itself. */
  readonly isHeld: boolean;
  /** apt does nothing there until dpkg has finished its work. */
  readonly isDpkgInterrupted: boolean;
  readonly host?: HostDescription | undefined;
  readonly isUp: boolean;
  readonly isUnfinished: boolean;
  /** The one that it has or should get in the cluster comes first. */
  readonly addresses: readonly OwnAddress[];
  /** The address at which ssh has found it, if that is not one of its own. */
  readonly outsideAddress?: string | undefined;
  /** The DNS name by which ssh has found it. */
  readonly dnsName?: string | undefined;
  /** It has HTTPS_PROXY. */
  readonly hasProxy: boolean;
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
  has docker && [ -z "$(sh -c 'command -v skein')" ] &&
    echo container $(docker container inspect -f '{{.State.Status}} {{.Config.Entrypoint}}' skein)
  [ -d /run/systemd/system ] && { [ -w /usr/local ] || [ ! -e /usr/local ]; } && echo installable
  places='/var/tmp /usr /opt'
  [ -w /usr ] && [ -d /run/systemd/system ] || places=$(docker info -f '{{.DockerRootDir}}' || echo /var/tmp)
  echo free $(df -Pk $places | awk 'NR > 1 { print $4 }' | sort -n | head -n 1)
  dropbears=$(for key in /etc/dropbear/*_host_key; do dropbearkey -y -f $key; done)
  echo keys $(echo "$dropbears" | cat - /etc/ssh/ssh_host_*_key.pub | cut -d ' ' -f 2)
  echo addresses $(ip -o address show scope global | awk '!/temporary|deprecated/ { print $2 "/" $4 }')
  [ -n "$https_proxy$HTTPS_PROXY" ] && echo proxy
  has apt-get && [ ! -e /opt/skein ] && echo apt
  echo package $(dpkg-query --show --showformat '\${db:Status-Want} \${db:Status-Status}' skein)
  [ -n "$(ls /var/lib/dpkg/updates)" ] && echo interrupted
  echo version $(skein --version)
  host=$(beside_skein cat /etc/skein/host.json) && echo host "$(echo "$host" | tr -d '\\n')"
  echo status "$(skein status --json | tr -d '\\n')"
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
  const packageKind = packageKindOf(destination, facts);
  const json = (name: string): unknown =>
    tryOr(() => JSON.parse(facts.get(name)?.join(' ') ?? ''), undefined);
  const host = facts.has('host') ? hostDescriptionSchema.parse(json('host')) : undefined;
  const [selection, state = ''] = facts.get('package') ?? [];
  const own = (facts.get('addresses') ?? []).map((item) => {
    const [device = '', address = ''] = item.split('/');
    return { device, address };
  });
  const { name: dnsName, address: found } = await placeInConfiguration(destination);
  const isOutside = !own.some(({ address }) => address === found);
  const architecture = word('architecture') ?? '';
  return {
    destination,
    name: host?.hostId ?? hostIdOf(undefined, word('name')),
    architecture: architectures[architecture] ?? architecture,
    packageKind,
    version: partialStates.includes(state) ? undefined : word('version'),
    isHeld: selection === 'hold',
    isDpkgInterrupted: facts.has('interrupted') || partialStates.includes(state),
    host,
    isUp: z.object({ isUp: z.literal(true) }).safeParse(json('status')).success,
    isUnfinished: facts.has('unfinished'),
    addresses: usableAddresses(own, (host ?? login).address, host !== undefined),
    outsideAddress: host?.publicAddress ?? (isOutside ? found : undefined),
    dnsName,
    hasProxy: facts.has('proxy'),
    hasRuntime: facts.has('runtime'),
    hasFirewall: facts.has('firewall'),
    freeMib: Math.floor(Number(word('free') ?? 0) / 1_024),
    sshPort: login.port,
    sshKeys: facts.get('keys') ?? [],
  };
}

function packageKindOf(destination: string, facts: ReadonlyMap<unknown, readonly string[]>) {
  const [state, ...entrypoint] = facts.get('container') ?? [];
  const isWorker = entrypoint.join(' ') === '[skein worker]';
  if (isWorker && state !== 'running') {
    const hint = "Start it. If it fails, 'docker logs skein' has the cause.";
    throw checkFailed(`Skein's container on ${destination} is ${state}`, hint);
  }
  if (!isWorker && facts.has('installable')) return facts.has('apt') ? 'deb' : 'archive';
  if (facts.has('container')) return 'image';
  throw checkFailed(
    `${destination} has no Docker, and lacks systemd or a writable /usr/local`,
    'A host needs both of those, or Docker for a worker in a container.',
  );
}

/** Returns the best first. More hosts reach a public address of IPv4 than one of IPv6. */
function usableAddresses(own: readonly OwnAddress[], used: string, isFixed: boolean): OwnAddress[] {
  const isPublic = ({ device, address }: OwnAddress): boolean =>
    !isLocalDevice(device) && crossesInternet(address);
  const publicIpv4 = own.filter((item) => isPublic(item) && isIPv4(item.address));
  const publicIpv6 = own.filter((item) => isPublic(item) && !isIPv4(item.address));
  const ordered = [
    ...(isFixed || isIPv4(used) ? [] : publicIpv4),
    ...own.filter(({ address }) => address === used),
    ...candidatesOf(own),
    ...publicIpv6.slice(0, 1),
  ];
  return [...new Set(ordered)];
}

/** Both are undefined for a name that only a jump host knows, and for a tunnel. */
async function placeInConfiguration(
  destination: string,
): Promise<{ name?: string | undefined; address?: string }> {
  const settings = await outputOf('ssh', '-G', '--', destination);
  const [, name = ''] = /^hostname (.*?)\.?$/m.exec(settings ?? '') ?? [];
  const found = await lookup(name, { order: 'ipv4first' }).catch(() => undefined);
  if (found === undefined || /^(127\.|::1$)/.test(found.address)) return {};
  return { name: dnsNameSchema.safeParse(name).data, address: found.address };
}
