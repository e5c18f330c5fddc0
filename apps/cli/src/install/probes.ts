// Finds out which machines answer each other, before Skein runs on them. It changes nothing.

import { isIP } from 'node:net';
import { defaultPorts } from '@skein/install';
import { script, type Ssh } from '../ssh/ssh';
import type { Machine } from './survey';

/**
 * `ssh`: with the machine's own key. `gateway` and `https`: something has accepted or refused a
 * connection to that port, so that no firewall drops it.
 */
export type Answer = 'ssh' | 'ping' | 'gateway' | 'https';

/** A path from one machine to an address of another. */
export interface Path {
  readonly from: string;
  readonly to: string;
  readonly address: string;
  /** The address from which `from` sends. Undefined if it has no route there. */
  readonly source: string | undefined;
  readonly answers: readonly Answer[];
  /** The DNS name of `to` leads `from` to this address. */
  readonly isNamed: boolean;
}

/**
 * Only bash connects without a further program, and only its words tell a refusal from other
 * errors.
 */
const functions = `set +e; exec 2>/dev/null
  connects() { said=$(timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1); }
  answers() { connects "$@" || case $said in *refused*) ;; *) return 1 ;; esac; }
  probe() {
    source=$(ip -o route get $2 | sed -n 's/.* src \\([^ ]*\\).*/\\1/p')
    [ -z "$5" ] || ! getent ahosts $5 | cut -d ' ' -f 1 | grep -qxF $2 || echo $1 $2 named
    [ -n "$source" ] && echo $1 $2 source $source || return
    [ $source != $2 ] || return
    ssh-keyscan -T 3 -p $3 $2 | awk -v path="$1 $2" '!/^#/ { print path, "key", $3; exit }' &
    ping -c 1 -W 1 $2 >/dev/null && echo $1 $2 ping &
    answers $2 $4 && echo $1 $2 gateway &
    answers $2 443 && echo $1 $2 https
    wait
  }`;

export async function pathsFrom(ssh: Ssh, from: Machine, all: readonly Machine[]): Promise<Path[]> {
  const targets = all.flatMap((to) =>
    [...to.addresses.map(({ address }) => address), to.outsideAddress ?? '']
      .filter((address) => isIP(address) !== 0)
      .map((address) => ({ to, address })),
  );
  const probes = targets.map(({ to, address }) => {
    const ports = [to.sshPort, String((to.host?.ports ?? defaultPorts).gateway)];
    return script`probe ${to.name} ${address} ${ports} ${to.dnsName ?? ''} &`;
  });
  const lines = (await ssh.run([functions, ...probes, 'wait'].join('\n'))).split('\n');
  return targets.map(({ to, address }): Path => {
    const own = lines.filter((line) => line.startsWith(`${to.name} ${address} `));
    const facts = new Map(own.map((line) => line.split(' ').slice(2) as [string, string]));
    // The key tells two machines with one private address apart.
    const ofSsh: Answer[] = to.sshKeys.includes(facts.get('key') ?? '') ? ['ssh'] : [];
    const others = (['ping', 'gateway', 'https'] as const).filter((kind) => facts.has(kind));
    return {
      from: from.name,
      to: to.name,
      address,
      source: facts.get('source'),
      answers: [...ofSsh, ...others],
      isNamed: facts.has('named'),
    };
  });
}

/** Whether a program accepts a connection from the machine at one of these addresses. */
export async function connectsTo(
  ssh: Ssh,
  addresses: readonly string[],
  port: number,
): Promise<boolean> {
  const tries = script`for address in ${addresses}; do connects $address ${String(port)} && echo yes & done`;
  return (await ssh.run([functions, tries, 'wait'].join('\n'))) !== '';
}
