// Tells the registry what a runtime knows about the container of an endpoint, for all runtimes.

import {
  asksForRetry,
  errorCodes,
  SkeinError,
  type describeOwnContract,
  type EndpointDescription,
  type ReplyOf,
  type RequestOf,
  type ShareEndpoint,
} from '@skein/contracts';
import { givenNames, canonicalJson } from '@skein/share';

export type Description = RequestOf<typeof describeOwnContract>;
export type TakenName = ReplyOf<typeof describeOwnContract>['taken'][number];

/** Whether a request may succeed later as it is. A host is down for a moment when the cluster returns. */
export function mayPass(error: SkeinError): boolean {
  const isFaultOfCluster = errorCodes[error.code].status >= 500 || error.code === 'host_not_up';
  return error.retryable || asksForRetry(error) || isFaultOfCluster;
}

/**
 * Sends a description. If the network has no address for a service, sends the rest, so that the
 * container still gets its interface. `shortage` is the refusal then.
 */
export async function sendWhatFits<Reply>(
  description: EndpointDescription,
  send: (fitting: EndpointDescription) => Promise<Reply>,
): Promise<{ readonly reply: Reply; readonly shortage: SkeinError | undefined }> {
  const { name, service: _service, aliases: _aliases, ...unnamed } = description;
  let shortage: SkeinError | undefined;
  // A name that several containers share is a service too.
  for (const fitting of [description, { ...unnamed, name }]) {
    try {
      return { reply: await send(fitting), shortage };
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      if (!['pool_exhausted', 'limit_reached'].includes(error.code)) throw thrown;
      shortage ??= error;
    }
  }
  return { reply: await send(unnamed), shortage };
}

/** Whether the endpoint in this host's share has these names, these listings and this readiness. */
export function isCommitted(
  { name, aliases = [], service, readiness, listings }: EndpointDescription,
  endpoint: ShareEndpoint,
): boolean {
  if (listings !== undefined && canonicalJson(listings) !== canonicalJson(endpoint.listings))
    return false;
  const committed = givenNames(endpoint);
  const names = [committed.name, ...committed.aliases, endpoint.plainName];
  const hasNames = [name ?? committed.name, ...aliases].every((each) => names.includes(each));
  const services = [committed.service ?? endpoint.oneOffOf, endpoint.plainName];
  const hasService = service === undefined || services.includes(service);
  return hasNames && hasService && (readiness ?? 'ready') === (endpoint.unready ?? 'ready');
}
