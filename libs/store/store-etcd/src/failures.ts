// etcd's errors as Skein's. What matters most is whether a write may have been done: only some errors rule it out.

import { status as grpcStatus, type ServiceError } from '@grpc/grpc-js';
import { SkeinError, type ErrorCode } from '@skein/contracts';

/** Refusals, by the text after `etcdserver: `. etcd sends one code for several of them. */
const refusals: readonly (readonly [string, ErrorCode, string])[] = [
  ['key is not provided', 'key_invalid', 'A key must not be empty'],
  ['key not found', 'key_not_found', 'Key not found'],
  ['requested lease not found', 'lease_not_found', 'Lease not found'],
  ['lease already exists', 'lease_exists', 'Lease already exists'],
  ['required revision has been compacted', 'revision_compacted', 'Revision has been compacted'],
  ['required revision is a future revision', 'revision_future', 'Revision is in the future'],
  ['database space exceeded', 'no_space', 'etcd has no space left: compact, defragment and disarm'],
  ['too many requests', 'overloaded', 'etcd is overloaded'],
  ['corrupt cluster', 'store_corrupt', 'etcd reports a corrupt member'],
  ['request is too large', 'invalid_request', 'The transaction is larger than etcd accepts'],
  [
    'too many operations',
    'invalid_request',
    'The transaction has more operations than etcd accepts',
  ],
  [
    'permission denied',
    'forbidden',
    "etcd's user may not access the keys of this cluster: grant it 'readwrite' on the prefix, without a leading slash",
  ],
  // A learner. Its code is UNAVAILABLE up to 3.5, and FAILED_PRECONDITION from 3.6 on.
  ['not supported for learner', 'unavailable', 'The member of etcd is a learner'],
  ['authentication failed', 'forbidden', 'etcd refused the user or password of the store'],
  ['invalid user ID or password', 'forbidden', 'etcd refused the user or password of the store'],
  ['user name is empty', 'forbidden', 'etcd requires a user and password: set SKEIN_STORE_USER'],
];

/** Texts of errors that arise before etcd looks at a request. */
const neverSeen = ['no leader', 'No connection established', 'Name resolution failed'];
const codesWithoutAnswer: ReadonlySet<number> = new Set([
  grpcStatus.UNAVAILABLE,
  grpcStatus.DEADLINE_EXCEEDED,
  grpcStatus.UNKNOWN,
  grpcStatus.CANCELLED,
  grpcStatus.INTERNAL,
]);

/** The token is from before a change of the users, or there is none because authentication was off. */
const tokenFaults = ['revision of auth store is old', 'user name is empty'];

/** Whether the token was refused or missing, so that a new one may help. */
export function asksForNewToken(thrown: unknown): boolean {
  const { code, details = '' } = thrown as Partial<ServiceError>;
  return code === grpcStatus.UNAUTHENTICATED || tokenFaults.some((text) => details.includes(text));
}

/** Whether a learner has refused the request. Takes the result of `skeinErrorOf`, like the next two. */
export function isFromLearner(thrown: unknown): boolean {
  return detailsOf(thrown).includes('not supported for learner');
}

/** Whether etcd knows the user, but does not permit the request. */
export function isDenied(thrown: unknown): boolean {
  return detailsOf(thrown).includes('permission denied');
}

export function undefinedIfDenied(thrown: unknown): undefined {
  if (!isDenied(thrown)) throw thrown;
}

function detailsOf(thrown: unknown): string {
  return (SkeinError.from(thrown).cause as Partial<ServiceError> | undefined)?.details ?? '';
}

export function skeinErrorOf(thrown: unknown): SkeinError {
  const { code, details } = thrown as Partial<ServiceError>;
  if (typeof code !== 'number' || details === undefined) return SkeinError.from(thrown);
  const cause = { code, details };
  for (const [text, known, message] of refusals) {
    if (details.includes(text)) return new SkeinError(known, message, { cause });
  }
  if (code === grpcStatus.UNAVAILABLE && neverSeen.some((text) => details.includes(text))) {
    return new SkeinError('unavailable', `etcd does not answer: ${details}`, { cause });
  }
  if (codesWithoutAnswer.has(code)) {
    const facts = { outcome: 'unknown' };
    return new SkeinError('unavailable', `etcd did not answer: ${details}`, { facts, cause });
  }
  if (code === grpcStatus.UNAUTHENTICATED) {
    return new SkeinError('forbidden', `etcd refused the token: ${details}`, { cause });
  }
  if (code === grpcStatus.INVALID_ARGUMENT) {
    return new SkeinError('invalid_request', `etcd refused the request: ${details}`, { cause });
  }
  return new SkeinError('internal', `etcd refused the request: ${details}`, { cause });
}
