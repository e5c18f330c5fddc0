// The ways past a network's policy, as the switch to `deny` tells them.

import { SkeinError } from '@skein/errors';
import { printableLine } from '@skein/machine';
import { wayOutTexts } from '@skein/problems';
import type { Api } from '../client/api';

/** Never rejects. */
export async function wayOutWarnings(api: Api, network: string): Promise<string[]> {
  const found = await readWays(api, network);
  // A token for some networks may not learn of the others.
  if (found instanceof SkeinError && found.code === 'forbidden') return [];
  return wayOutTexts(found).map((text) => printableLine(text));
}

/** Tells of the containers that leave past the network's egress hosts. Never rejects. */
export async function egressWarnings(api: Api, network: string): Promise<string[]> {
  const found = await readWays(api, network);
  const texts = found instanceof SkeinError ? wayOutTexts(found) : (found.pastEgress ?? []);
  return texts.map((text) => printableLine(text));
}

function readWays(api: Api, network: string) {
  return api.get('/v1/networks/{network}/policy/ways-out', { network }).catch(SkeinError.from);
}
