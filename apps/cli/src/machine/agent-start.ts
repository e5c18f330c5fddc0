// The checks around the start of an installed agent: that it can open its ports, and that its host comes up.

import { execFileSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import type { LocalStatus } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { NotUpYet } from '@skein/install';
import { address, formatAddress } from '@skein/ip';
import { NotYet, poll, within } from '../client/poll';
import { agentUnit, askAgent, type LoggedError } from '../client/local-agent';
import { invalidField } from '../framework/invalid-field';

/** Longer than an election of managers, and than a change of the active registry. */
const upTimeoutMs = 60_000;
const pollMs = 250;
/** On a slow machine, reading the log takes CPU time from the starting services. So each pause is this many times as long as the read. */
const pausePerAsking = 3;

interface Listener {
  /** Such as `7946/tcp`. */
  readonly port: string;
  /** The address, as `ss` prints it. */
  readonly place: string;
  /** Undefined: the socket belongs to the kernel. */
  readonly holder: { readonly name: string; readonly pid: number } | undefined;
}

/** Throws if an agent with these lines of settings could not open its ports. `agentPid`: an agent that will be restarted. Needs root. */
export function demandPorts(settings: string, agentPid: number): void {
  const valueOf = (name: string): string | undefined =>
    [...settings.matchAll(new RegExp(`^${name}=['"]?([^'"\\n]+)`, 'gm'))].at(-1)?.[1];
  const vtep = formatAddress(address(valueOf('SKEIN_VTEP') ?? ''));
  const own = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  if (!own.some((each) => each.address === vtep)) {
    throw invalidField('vtep', `no link of this machine that is up has the address ${vtep}`);
  }
  const gossipPort = Number(valueOf('SKEIN_GOSSIP_PORT') ?? 7_946);
  const vxlanPort = Number(valueOf('SKEIN_VXLAN_PORT') ?? 4_789);
  const hint =
    'Choose another port for gossip with --gossip-port, and open it in the firewalls. Docker Swarm uses 7946.';
  demandFreePort(vtep, gossipPort, hint, agentPid);
  demandVxlanPort(vxlanPort);
}

/** What listens on this port of the address, by TCP or UDP. `exceptPid`: a process that will be restarted. */
export function holderOf(at: string, port: number, exceptPid?: number): Listener | undefined {
  const places = [at.includes(':') ? `[${at}]` : at, ...wildcardsFor(at)];
  return listeners(['--tcp', '--udp', `sport = :${port}`]).find(
    ({ place, holder }) => places.includes(place) && (holder?.pid ?? -1) !== exceptPid,
  );
}

export function demandFreePort(at: string, port: number, hint: string, exceptPid?: number): void {
  const found = holderOf(at, port, exceptPid);
  if (found !== undefined) throw inUse(found, hint);
}

/** VXLAN devices share the kernel's socket. */
export function demandVxlanPort(port: number): void {
  const found = listeners(['--udp', `sport = :${port}`]).find(({ holder }) => holder !== undefined);
  if (found === undefined) return;
  throw inUse(found, 'Stop that program, or set another SKEIN_VXLAN_PORT on all hosts.');
}

/** The wildcard addresses as `ss` prints them. `*` stands for both address families. */
const wildcardsFor = (vtep: string): string[] => ['*', vtep.includes(':') ? '[::]' : '0.0.0.0'];

function listeners(filter: readonly string[]): Listener[] {
  const options = ['--no-header', '--listening', '--numeric', '--processes'];
  const lines = execFileSync('ss', [...options, ...filter], { encoding: 'utf8' }).split('\n');
  return lines.flatMap((line) => {
    const [, state, place = '', port] = /(LISTEN|UNCONN) +\d+ +\d+ +(\S+):(\d+) /.exec(line) ?? [];
    if (state === undefined) return [];
    const [, name, pid] = /users:\(\("(.*?)",pid=(\d+)/.exec(line) ?? [];
    const holder = name === undefined ? undefined : { name, pid: Number(pid) };
    return [{ port: `${port}/${state === 'LISTEN' ? 'tcp' : 'udp'}`, place, holder }];
  });
}

function inUse({ port, holder }: Listener, hint: string): SkeinError {
  const by = holder === undefined ? 'the kernel' : `${holder.name} (pid ${holder.pid})`;
  return new SkeinError('port_in_use', `Port ${port} is in use by ${by}`, { facts: { hint } });
}

/** 0 if the agent does not run. */
export function agentPid(): number {
  const asked = ['show', '--property=MainPID', '--value', agentUnit];
  try {
    return Number(execFileSync('systemctl', asked, { stdio: 'pipe' }).toString());
  } catch {
    return 0;
  }
}

/** A host that waits for the end of a restore counts too: the other hosts may be brought back only after this command has ended. */
export const isInCluster = (status: LocalStatus | null): boolean =>
  status !== null && (status.trouble === undefined || status.awaitsRestore === true);

/** Throws with the cause if the host does not come up. The agent keeps trying. */
export async function waitUntilUp(
  stateDir: string,
  logged: () => Promise<LoggedError | undefined> | LoggedError | undefined,
  timeoutMs = upTimeoutMs,
): Promise<void> {
  let askingMs = 0;
  const deadline = within(timeoutMs, () => Math.max(pollMs, pausePerAsking * askingMs));
  await poll(deadline, async () => {
    const status = await askAgent(stateDir);
    if (isInCluster(status)) return;
    const askedAtMs = performance.now();
    const error = await logged();
    askingMs = performance.now() - askedAtMs;
    if (error?.isFinal === true) throw notUp(error.text);
    const { code, message, facts } = notUp(
      status?.trouble ?? error?.text ?? 'the agent does not answer',
    );
    return new NotYet(new NotUpYet(code, message, { facts }));
  });
}

export function notUp(cause: string): SkeinError {
  const hint = `The agent keeps trying; its log: journalctl -u ${agentUnit}. To change an option, run this command again.`;
  const message = `The agent is installed, but its host is not up: ${cause}`;
  return new SkeinError('unavailable', message, { facts: { hint } });
}
