// ETags and If-Match. An ETag is the revision of the resource in the answer. The If-Match of a write is passed to the service that
// commits the change, and compared in that transaction. The If-Match of a read is compared with the result.

import { ifRevisionsField, SkeinError } from '@skein/contracts';
import type { FastifyRequest } from 'fastify';
import { renameField } from '../errors/rename-field';

const maxTags = 16;

export function etag(revision: number): string {
  return `"${revision}"`;
}

export function etags(header: string): string[] {
  return header.split(',').map((each) => each.trim().replace(/^W\//, ''));
}

/** ETags that are not a revision match nothing, as RFC 9110 requires. */
export function preconditionOf(header: string | undefined): { ifRevisions?: number[] } {
  if (header === undefined || header.trim() === '*') return {};
  const tags = etags(header);
  if (tags.length > maxTags) {
    throw invalid(`If-Match: at most ${maxTags} ETags are allowed`);
  }
  const revisions = tags.flatMap((tag) => /^"(\d{1,15})"$/.exec(tag)?.[1] ?? []);
  return { ifRevisions: revisions.map(Number) };
}

/** Refuses If-Match on writes that do not support it, instead of ignoring it. */
export function refuseUnsupportedPrecondition(
  route: { readonly method: string; readonly errors: readonly string[] },
  request: FastifyRequest,
): void {
  if (route.method === 'GET' || request.headers['if-match'] === undefined) return;
  if (route.errors.includes('precondition_failed')) return;
  throw invalid('If-Match is not supported for this request');
}

/** For a read. Throws `precondition_failed`. */
export function demandTag(header: string | undefined, current: string): void {
  if (header === undefined || header.trim() === '*' || etags(header).includes(current)) return;
  const revision = Number(current.slice(1, -1));
  const message = `The resource has changed: its revision is ${revision}`;
  throw new SkeinError('precondition_failed', message, { field: 'If-Match', facts: { revision } });
}

/** Replaces the field name of the service's request by the header's name. For use in `catch`. */
export const nameHeader = renameField(new RegExp(`^${ifRevisionsField}$`), 'If-Match');

function invalid(message: string): SkeinError {
  return new SkeinError('invalid_request', message, { field: 'If-Match' });
}
