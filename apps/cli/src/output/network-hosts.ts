// Texts about the hosts of a network, for those that belong to it without an endpoint.

import type { HostView, NetworkView } from '@skein/contracts';
import { hostReasonTexts, leavingRemedy, type HostReason } from '@skein/share';

type Network = Pick<NetworkView, 'hostsWithoutEndpoints'>;

export const onlyText = (reason: HostReason): string => `only ${hostReasonTexts[reason]}`;

/** Returns a text such as "h1, h2 (only spare addresses)". */
export function hostsText({ hostsWithoutEndpoints = {} }: Network, ids: readonly string[]): string {
  const reasons = new Map(Object.entries(hostsWithoutEndpoints));
  const textOf = (id: string): string => {
    const reason = reasons.get(id);
    return reason === undefined ? id : `${id} (${onlyText(reason)})`;
  };
  return ids.map(textOf).join(', ');
}

/** Returns how the host leaves the network. Undefined if it has endpoints there, and is up. */
export function leavingText(
  { hostsWithoutEndpoints = {} }: Network,
  { id, name, state }: Pick<HostView, 'id' | 'name'> & Partial<Pick<HostView, 'state'>>,
): string | undefined {
  const reason = new Map(Object.entries(hostsWithoutEndpoints)).get(id);
  const isDown = state === 'down';
  const facts = [...(isDown ? ['is down'] : []), ...(reason ? [`has ${onlyText(reason)}`] : [])];
  if (facts.length === 0) return undefined;
  return `${name} ${facts.join(' and ')}: ${leavingRemedy(name, reason ?? 'endpoints', isDown)}`;
}

/** For a change that hosts have not confirmed. */
export const downHostAdvice =
  "A host that is down confirms nothing: start it, or if it is lost for good, run 'skein host remove HOST'.";
