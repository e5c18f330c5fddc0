// The checks around the start of an installed agent: that it can open its ports, and that its host comes up.

import { execFileSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { tryOr } from '@skein/basics';
import type { LocalStatus } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { NotUpYet } from '@skein/install';
import { address, formatAddress } from '@skein/ip';
import { NotYet, poll, within } from '../client/poll';
import { agentUnit, askAgent, type LoggedError } from '../client/local-agent';
import { invalidField } from '../framework/invalid-field';
import { demandFreePort } from './ports';

/** Longer than an election of managers, and than a change of the active registry. */
const upTimeoutMs = 60_000;
const pollMs = 250;
/** On a slow machine, reading the log takes CPU time from the starting services. So each pause is this many times as long as the read. */
const pausePerAsking = 3;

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
  const place = { address: vtep, exceptPid: agentPid };
  demandFreePort('gossip', gossipPort, place, hint);
  const vxlanHint = 'Stop that program, or set another SKEIN_VXLAN_PORT on all hosts.';
  demandFreePort('vxlan', vxlanPort, place, vxlanHint);
}

/** 0 if the agent does not run. */
export function agentPid(): number {
  const asked = ['show', '--property=MainPID', '--value', agentUnit];
  return tryOr(() => Number(execFileSync('systemctl', asked, { stdio: 'pipe' }).toString()), 0);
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
    const cause = status?.trouble ?? error?.text ?? 'the agent does not answer';
    const { code, message, facts } = notUp(cause);
    return new NotYet(new NotUpYet(code, message, { facts }));
  });
}

export function notUp(cause: string): SkeinError {
  const hint = `The agent keeps trying; its log: journalctl -u ${agentUnit}. To change an option, run this command again.`;
  const message = `The agent is installed, but its host is not up: ${cause}`;
  return new SkeinError('unavailable', message, { hint });
}
