// Tells why a host is down. The cluster knows only that it is silent, but another host of the
// cluster can see whether its machine still answers.

import type { HostView, Problem } from '@skein/contracts';
import { ofHost, raise } from '@skein/problems';
import { listenerAt } from '../machine/gateway-contact';
import { answersPing, probePort } from './probes';

/** Returns the problem with a more exact code, if it is a host that is down. */
export async function withCauseOfSilence(
  problem: Problem,
  hosts: readonly HostView[],
): Promise<Problem> {
  const host = hosts.find(({ name }) => name === problem.subject);
  // No probe reaches a host behind NAT.
  if (problem.code !== 'host_down' || host === undefined || host.publicAddress !== undefined)
    return problem;
  const { gossip, reason = 'no reason given' } = host;
  const listener = listenerAt(gossip);
  const [state, isRunning] = await Promise.all([
    probePort(listener),
    answersPing(listener.address),
  ]);
  if (state === 'unreachable' && !isRunning)
    return { ...problem, ...raise('host_off.down', ofHost(host), { reason }) };
  const id = state === 'refused' ? 'host_stopped.down' : 'host_down.running';
  return { ...problem, ...raise(id, ofHost(host), { reason }) };
}
