// The network's actor knows the holder of an address or a MAC only by its id. This file turns its
// refusal into one that names the container, its host and the remedy.

import { SkeinError } from '@skein/contracts';
import { containerNameOf } from '@skein/share';
import type { FreshView } from '../state/fresh-view';

/** Undefined for other refusals, and for a holder that the view lacks. */
export function withHolderNamed(view: FreshView, refusal: SkeinError): SkeinError | undefined {
  const { state, detachments } = view;
  const { code, facts, field, message } = refusal;
  if (code !== 'address_taken' && code !== 'mac_taken') return undefined;
  const attached = state.endpoint(String(facts['holder']));
  const holder = attached ?? state.kept(String(facts['holder']));
  if (holder === undefined) {
    // That host can wait for its own endpoint to go.
    const leavesHost = detachments.get(String(facts['holder']))?.host;
    if (leavesHost === undefined) return undefined;
    return new SkeinError(code, message, { facts: { ...facts, leavesHost }, field });
  }
  const name = containerNameOf(holder);
  const host = state.host(holder.host);
  const hostName = host?.name ?? holder.host;
  const kind = holder.container === undefined ? 'endpoint' : 'container';
  const by = holder.keptAs === 'spare' ? 'as a spare' : `by ${kind} ${name}`;
  const held = `${String(facts['mac'] ?? facts['address'])} is held ${by} on host ${hostName}`;
  const remedy =
    host?.state === 'up'
      ? `: ${kind === 'container' ? 'stop' : 'detach'} it, or choose another address`
      : `, which is down: bring that host back, or run \`skein host remove ${hostName}\` if it is gone for good`;
  const details = { facts: { ...facts, holderName: name }, field };
  return new SkeinError(code, attached === undefined ? held : `${held}${remedy}`, details);
}
