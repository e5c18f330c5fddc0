// Tells the registry what a runtime knows about the container of an endpoint, for all runtimes.

import {
  asksForRetry,
  describeOwnContract,
  SkeinError,
  type ReplyOf,
  type RequestOf,
  type ShareEndpoint,
} from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { canonicalJson } from '@skein/share';

export type Description = RequestOf<typeof describeOwnContract>;
export type TakenName = ReplyOf<typeof describeOwnContract>['taken'][number];

/** Whether a request may succeed later as it is. A host is down for a moment when the cluster returns. */
export function mayPass(error: SkeinError): boolean {
  const unanswered = ['deadline_exceeded', 'unknown_outcome', 'host_not_up'];
  return error.retryable || asksForRetry(error) || unanswered.includes(error.code);
}

export async function describeEndpoint(
  messenger: Pick<Messenger, 'request'>,
  description: Description,
): Promise<ReplyOf<typeof describeOwnContract>> {
  try {
    return await messenger.request(describeOwnContract, description);
  } catch (thrown) {
    const { code } = SkeinError.from(thrown);
    if (code === 'pool_exhausted' || code === 'limit_reached') {
      // Its service has got no address. The container still gets its own name and its sandbox.
      const { service: _service, aliases: _aliases, ...own } = description;
      await messenger.request(describeOwnContract, own);
    }
    throw thrown;
  }
}

/** Whether the endpoint in this host's share has these names, these listings and this readiness. */
export function isCommitted(
  { name, aliases = [], service, readiness, listings }: Description,
  endpoint: ShareEndpoint,
): boolean {
  if (listings !== undefined && canonicalJson(listings) !== canonicalJson(endpoint.listings))
    return false;
  const committed = endpoint.given ?? endpoint;
  const names = [committed.name, ...committed.aliases];
  const hasNames = [name ?? committed.name, ...aliases].every((each) => names.includes(each));
  const hasService = service === undefined || service === (committed.service ?? endpoint.oneOffOf);
  return hasNames && hasService && (readiness ?? 'ready') === (endpoint.unready ?? 'ready');
}
