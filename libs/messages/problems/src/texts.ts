// Texts that the list of problems and some commands both use.

import { listed } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import type { HostView, NetworkView, ReplyOf, waysOutContract } from '@skein/contracts';
import { hostReasonTexts, leavingRemedy, type HostReason } from '@skein/share';

export const onlyText = (reason: HostReason): string => `only ${hostReasonTexts[reason]}`;

/** Returns how the host leaves the network. Undefined if it has endpoints there, and is up. */
export function leavingText(
  { hostsWithoutEndpoints = {} }: Pick<NetworkView, 'hostsWithoutEndpoints'>,
  { id, name, state }: Pick<HostView, 'id' | 'name'> & Partial<Pick<HostView, 'state'>>,
): string | undefined {
  const reason = new Map(Object.entries(hostsWithoutEndpoints)).get(id);
  const isDown = state === 'down';
  const facts = [...(isDown ? ['is down'] : []), ...(reason ? [`has ${onlyText(reason)}`] : [])];
  if (facts.length === 0) return undefined;
  return `${name} ${facts.join(' and ')}: ${leavingRemedy(name, reason ?? 'endpoints', isDown)}`;
}

/** Returns the ways past a network's policy. A failed check is told too: ways may be missing. */
export function wayOutTexts(found: ReplyOf<typeof waysOutContract> | SkeinError): string[] {
  if (found instanceof SkeinError)
    return [`The containers were not checked for ways past the rules: ${found.message}`];
  const { ways, silent } = found;
  const unchecked = `Some containers on ${listed(silent)} were not checked for ways past the rules`;
  return [...ways.map(({ detail }) => detail), ...(silent.length > 0 ? [unchecked] : [])];
}

/** As the command line prints times. */
export const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
