// Tells the registry what a runtime knows about the container of an endpoint, for all runtimes.

import {
  asksForRetry,
  describeOwnContract,
  errorCodes,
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
  const isFaultOfCluster = errorCodes[error.code].status >= 500 || error.code === 'host_not_up';
  return error.retryable || asksForRetry(error) || isFaultOfCluster;
}

export async function describeEndpoint(
  messenger: Pick<Messenger, 'request'>,
  description: Description,
): Promise<ReplyOf<typeof describeOwnContract>> {
  try {
    return await messenger.request(describeOwnContract, description);
  } catch (thrown) {
    if (lacksServiceAddress(thrown))
      await sendWithoutServices(description, (rest) =>
        messenger.request(describeOwnContract, rest),
      );
    throw thrown;
  }
}

export function lacksServiceAddress(thrown: unknown): boolean {
  return ['pool_exhausted', 'limit_reached'].includes(SkeinError.from(thrown).code);
}

type Names = Pick<Description, 'name' | 'aliases' | 'service'>;

/** Sends the parts of a description that need no service address, so that the container gets its interface in a full network too. */
export async function sendWithoutServices<Whole extends Names, Reply>(
  description: Whole,
  send: (rest: Omit<Whole, keyof Names>) => Promise<Reply>,
): Promise<Reply> {
  const { name, service: _service, aliases: _aliases, ...rest } = description;
  try {
    return await send({ ...rest, name });
  } catch (thrown) {
    if (!lacksServiceAddress(thrown)) throw thrown;
    // A name that several containers share is a service too.
    return send(rest);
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
