// Selects the media type or encoding that a client prefers (RFC 9110, section 12.5).

import Negotiator from 'negotiator';

/** Whether the header `Accept` prefers JSON to an event stream. */
export function prefersJson(accept = ''): boolean {
  // With the charset, it also matches a client that names one.
  const json = 'application/json; charset=utf-8';
  // Of two equal types, the first in the header wins. Sorting backwards makes that the stream.
  const headers = {
    accept: accept
      .toLowerCase()
      .split(/\s*,\s*/)
      .sort()
      .reverse()
      .join(),
  };
  return new Negotiator({ headers }).mediaType(['text/event-stream', json]) === json;
}

/** Of equal encodings, the first in `offered` wins. Undefined if none is acceptable. */
export function preferredEncoding(
  accepted: string | undefined,
  offered: string[],
): string | undefined {
  if (offered.length === 0) return undefined;
  const negotiator = new Negotiator({ headers: { 'accept-encoding': accepted } });
  // The package's types lack the second argument.
  return Reflect.apply(negotiator.encoding, negotiator, [offered, { preferred: offered }]);
}
