// Errors with etcd's codes and texts. Clients compare the texts, so they must be exact.

import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { SkeinError, type ErrorCode } from '@skein/contracts';

export class EtcdError extends Error implements ServiceError {
  readonly metadata = new Metadata();

  constructor(
    readonly code: status,
    readonly details: string,
  ) {
    super(details);
  }
}

const error = (code: status, text: string) => (): EtcdError =>
  new EtcdError(code, `etcdserver: ${text}`);

export const etcdErrors = {
  emptyKey: error(status.INVALID_ARGUMENT, 'key is not provided'),
  keyNotFound: error(status.INVALID_ARGUMENT, 'key not found'),
  valueProvided: error(status.INVALID_ARGUMENT, 'value is provided'),
  leaseProvided: error(status.INVALID_ARGUMENT, 'lease is provided'),
  tooManyOperations: error(status.INVALID_ARGUMENT, 'too many operations in txn request'),
  duplicateKey: error(status.INVALID_ARGUMENT, 'duplicate key given in txn request'),
  invalidSort: error(status.INVALID_ARGUMENT, 'invalid sort option'),
  requestTooLarge: error(status.INVALID_ARGUMENT, 'request is too large'),
  keyNotText: error(status.INVALID_ARGUMENT, 'key is not valid UTF-8, which Skein requires'),
  compacted: error(status.OUT_OF_RANGE, 'mvcc: required revision has been compacted'),
  futureRevision: error(status.OUT_OF_RANGE, 'mvcc: required revision is a future revision'),
  noSpace: error(status.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'),
  leaseNotFound: error(status.NOT_FOUND, 'requested lease not found'),
  leaseExists: error(status.FAILED_PRECONDITION, 'lease already exists'),
  leaseTtlTooLarge: error(status.OUT_OF_RANGE, 'too large lease TTL'),
  corrupt: error(status.DATA_LOSS, 'corrupt cluster'),
  noLeader: error(status.UNAVAILABLE, 'no leader'),
  timedOut: error(status.UNAVAILABLE, 'request timed out'),
  leaderChanged: error(status.UNAVAILABLE, 'leader changed'),
  stopped: error(status.UNAVAILABLE, 'server stopped'),
  tooManyRequests: error(status.RESOURCE_EXHAUSTED, 'too many requests'),
  permissionDenied: error(status.PERMISSION_DENIED, 'permission denied'),
  userEmpty: error(status.INVALID_ARGUMENT, 'user name is empty'),
  invalidToken: error(status.UNAUTHENTICATED, 'invalid auth token'),
  wrongPassword: error(
    status.INVALID_ARGUMENT,
    'authentication failed, invalid user ID or password',
  ),
  authenticationOff: error(status.FAILED_PRECONDITION, 'authentication is not enabled'),
} as const;

const byCode: Partial<Record<ErrorCode, () => EtcdError>> = {
  key_invalid: etcdErrors.emptyKey,
  key_not_found: etcdErrors.keyNotFound,
  payload_too_large: etcdErrors.requestTooLarge,
  revision_compacted: etcdErrors.compacted,
  revision_future: etcdErrors.futureRevision,
  no_space: etcdErrors.noSpace,
  lease_not_found: etcdErrors.leaseNotFound,
  lease_exists: etcdErrors.leaseExists,
  store_corrupt: etcdErrors.corrupt,
  no_leader: etcdErrors.timedOut,
  not_leader: etcdErrors.timedOut,
  unavailable: etcdErrors.timedOut,
  deadline_exceeded: etcdErrors.timedOut,
  unknown_outcome: etcdErrors.timedOut,
  locked: etcdErrors.timedOut,
  overloaded: etcdErrors.tooManyRequests,
  forbidden: etcdErrors.permissionDenied,
};

export function etcdErrorOf(thrown: unknown): EtcdError {
  if (thrown instanceof EtcdError) return thrown;
  const { code, message } = SkeinError.from(thrown);
  const known = byCode[code];
  if (known !== undefined) return known();
  const grpcCode = code === 'invalid_request' ? status.INVALID_ARGUMENT : status.UNKNOWN;
  return new EtcdError(grpcCode, `etcdserver: ${message}`);
}
