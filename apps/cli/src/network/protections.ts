// Keeps a slip from changing what a network lets through (P13).

import { counted } from '@skein/cli-output';
import type { NetworkView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { invalidField } from '../framework/invalid-field';
import { demandConsent, type Session } from '../framework/session';
import { flowTable } from '../policy/flows';

/** By the word that names each in `--end`. */
const protections: Readonly<Record<string, (network: NetworkView) => boolean>> = {
  policy: ({ policy }) => policy === 'deny',
  encryption: ({ encrypted }) => encrypted === true,
};

/** Compose makes the network again at the next `up`, without what an operator had set. */
export function demandEndsNamed(network: NetworkView, given: readonly string[] = []): void {
  const named = given.flatMap((text) => text.toLowerCase().match(/[^\s,]+/g) ?? []);
  const words = Object.keys(protections);
  if (named.some((word) => !words.includes(word)))
    throw invalidField('end', `expected ${words.join(' or ')}`);
  const present = words.filter((word) => protections[word]!(network));
  if (present.every((word) => named.includes(word))) return;
  const message = `Deleting ${network.name} would end its ${present.join(' and its ')}, and a new network of that name would be open`;
  const hint = `To keep the settings, first save them with 'skein export'. Then add --end ${present.join()}`;
  throw new SkeinError('invalid_request', message, { field: 'end', hint });
}

/** Names the recent flows that `deny` would refuse. Returns whether to switch. */
export async function confirmDeny({ api, out }: Session, network: string, yes?: boolean) {
  const { policy } = await api.get('/v1/networks/{network}', { network });
  if (policy !== 'audit') return true;
  const route = '/v1/networks/{network}/policy';
  const rules = (await api.get(route, { network })).rules;
  const { refused } = await api.post(route, { rules }, { network, dryRun: true });
  if (refused === undefined || refused.flows.length === 0) return true;
  const heading = `The audit has seen these flows in ${network}, and no rule allows them:`;
  const advice = `For rules that allow them, run: skein policy suggest ${network}`;
  if (!out.json) stderr.line([heading, flowTable(out, refused.flows, ''), advice].join('\n'));
  return demandConsent(`Refuse ${counted(refused.flows.length, 'flow')} from now on?`, yes);
}
