// Commits a record that changes no state, so that the history has an event for it.

import { SkeinError } from '@skein/contracts';
import { put } from '@skein/ipam';
import type { RequestContext } from '@skein/messaging';
import { commitAuthored } from '@skein/store-client';
import type { Needs } from './needs';

export async function commitEvent(
  { store, fence }: Needs<'store' | 'fence'>,
  key: string,
  record: object,
  context: RequestContext,
): Promise<void> {
  const transaction = { compare: [fence()], success: [put(key, record)] };
  const { succeeded } = await commitAuthored(store, transaction, { context });
  if (!succeeded) throw new SkeinError('fenced', 'Another registry has taken over');
}
