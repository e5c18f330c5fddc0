// All error codes, with their HTTP status and CLI exit code. These numbers are defined only here. docs/reference/errors.md
// explains every code; a test checks that the two match.

/** CLI exit codes by kind of error. 0 is success, 1 an unexpected error. */
export const exitCodes = {
  internal: 1,
  usage: 2,
  notFound: 3,
  conflict: 4,
  unavailable: 5,
  denied: 6,
  unknown: 7,
} as const;

interface ErrorCodeEntry {
  /** HTTP status of the gateway's problem+json answer. */
  readonly status: number;
  readonly exit: number;
  /** Whether the same request may succeed if it is sent again unchanged. */
  readonly retryable: boolean;
  readonly title: string;
}

function entry(
  status: number,
  exit: keyof typeof exitCodes,
  title: string,
  retryable = false,
): ErrorCodeEntry {
  return { status, exit: exitCodes[exit], title, retryable };
}

export const errorCodes = {
  // Invalid input, refused before anything is done.
  invalid_request: entry(400, 'usage', 'Invalid request'),
  malformed_json: entry(400, 'usage', 'Request body is not valid JSON'),
  payload_too_large: entry(413, 'usage', 'Request body too large'),
  headers_too_large: entry(431, 'usage', 'Request headers too large'),
  request_timeout: entry(408, 'usage', 'Timed out waiting for the request'),
  unsupported_media_type: entry(415, 'usage', 'Content type must be application/json'),
  route_not_found: entry(404, 'usage', 'Path not found'),
  method_not_allowed: entry(405, 'usage', 'Method not allowed'),
  unauthenticated: entry(401, 'denied', 'Token missing or invalid'),
  forbidden: entry(403, 'denied', 'Permission denied'),
  host_mismatch: entry(403, 'denied', 'Request was sent for another host'),
  // Joining.
  join_token_malformed: entry(400, 'usage', 'Invalid join token'),
  join_token_unknown: entry(403, 'denied', 'Unknown join token'),
  join_token_expired: entry(403, 'denied', 'Join token expired'),
  join_token_used_up: entry(403, 'denied', 'Join token has no uses left'),
  join_token_revoked: entry(403, 'denied', 'Join token revoked'),
  join_token_for_other_host: entry(403, 'denied', 'Join token is for another host'),
  host_already_joined: entry(409, 'conflict', 'Host id already joined with another key'),
  host_not_joined: entry(403, 'denied', 'Host has not joined this cluster'),
  host_check_failed: entry(409, 'conflict', 'This machine cannot be a host yet'),
  already_set_up: entry(409, 'conflict', 'This machine is already set up'),
  wrong_cluster: entry(403, 'denied', 'The server is not of the cluster of the token'),
  joining_disabled: entry(409, 'conflict', 'Joining is disabled: the cluster has no signing key'),
  // Not found.
  network_not_found: entry(404, 'notFound', 'Network not found'),
  host_not_found: entry(404, 'notFound', 'Host not found'),
  endpoint_not_found: entry(404, 'notFound', 'Endpoint not found'),
  endpoint_gone: entry(
    410,
    'notFound',
    'The endpoint created with this idempotency key has been deleted',
  ),
  service_not_found: entry(404, 'notFound', 'Service not found'),
  address_not_found: entry(404, 'notFound', 'Address has no known holder'),
  lease_not_found: entry(404, 'notFound', 'Lease not found'),
  key_not_found: entry(404, 'notFound', 'Key not found'),
  token_not_found: entry(404, 'notFound', 'Token not found'),
  alert_not_found: entry(404, 'notFound', 'Alert not found'),
  target_not_found: entry(404, 'notFound', 'Metrics target not found'),
  member_not_found: entry(404, 'notFound', 'Member not found'),
  agent_not_installed: entry(404, 'notFound', 'No agent installed on this machine'),
  backup_not_found: entry(404, 'notFound', 'Backup not found on the replica'),
  // In conflict with the current state.
  network_name_taken: entry(409, 'conflict', 'Network name already in use'),
  network_not_attachable: entry(409, 'conflict', 'Network is not attachable'),
  host_not_enrolled: entry(409, 'conflict', 'Network is not available on this host'),
  network_differs: entry(409, 'conflict', 'A network with this name has other subnets'),
  network_in_use: entry(409, 'conflict', 'Network still has endpoints'),
  endpoint_name_taken: entry(409, 'conflict', 'Endpoint name already in use in this network'),
  service_exists: entry(409, 'conflict', 'Service already exists'),
  service_in_use: entry(409, 'conflict', 'Service still has backends'),
  service_elsewhere: entry(409, 'conflict', 'Service belongs to another host'),
  port_taken: entry(409, 'conflict', 'Port is already published'),
  port_not_found: entry(404, 'notFound', 'Published port not found'),
  forward_not_found: entry(404, 'notFound', 'Forwarded connection not found'),
  test_not_found: entry(404, 'notFound', 'Test not found'),
  rule_not_found: entry(404, 'notFound', 'Rule not found'),
  device_not_found: entry(404, 'notFound', 'Device not found'),
  record_not_found: entry(404, 'notFound', 'Record not found'),
  address_taken: entry(409, 'conflict', 'Address already in use'),
  address_reserved: entry(409, 'conflict', 'Address is reserved'),
  address_outside_subnet: entry(422, 'usage', 'Address is outside the subnets of the network'),
  mac_taken: entry(409, 'conflict', 'MAC address already in use'),
  port_in_use: entry(409, 'conflict', 'Port already in use'),
  vni_taken: entry(409, 'conflict', 'VNI already in use'),
  subnet_malformed: entry(400, 'usage', 'Invalid subnet: not in CIDR format'),
  subnet_overlap: entry(409, 'conflict', 'Subnet overlaps with another subnet'),
  subnet_excluded: entry(409, 'conflict', 'Subnet overlaps with an excluded prefix'),
  subnet_routed: entry(409, 'conflict', 'Subnet overlaps with a route of a host'),
  endpoint_attached: entry(409, 'conflict', 'Endpoint is still attached'),
  exclusion_not_found: entry(404, 'notFound', 'Exclusion not found'),
  pool_exhausted: entry(409, 'conflict', 'No free addresses left in the pool'),
  limit_reached: entry(409, 'conflict', 'Limit reached'),
  subnets_exhausted: entry(409, 'conflict', 'No free subnets left in the default pools'),
  tokens_exhausted: entry(409, 'conflict', 'Maximum number of tokens reached'),
  host_not_up: entry(409, 'conflict', 'Host is not up'),
  host_in_use: entry(409, 'conflict', 'Host still has endpoints'),
  host_draining: entry(409, 'conflict', 'Host is drained'),
  feature_missing: entry(409, 'conflict', 'Host lacks a feature that the network needs'),
  host_removed: entry(409, 'conflict', 'Host was removed'),
  boot_unconfirmed: entry(409, 'conflict', 'Host is registered with another boot id'),
  boot_replaced: entry(409, 'conflict', 'Host has registered again after a later boot'),
  host_held_back: entry(409, 'conflict', 'Host is flapping: it went up and down too often', true),
  host_conflict: entry(409, 'conflict', 'Name or address already used by another host'),
  sandbox_not_found: entry(422, 'usage', 'Network namespace not found on the host'),
  connect_failed: entry(502, 'unavailable', 'Container does not accept the connection'),
  program_failed: entry(502, 'unavailable', 'Host failed to configure its kernel', true),
  removal_failed: entry(502, 'unavailable', 'Host failed to remove an interface', true),
  tunnel_address_missing: entry(502, 'unavailable', 'Tunnel address is missing on the host', true),
  endpoint_lost: entry(409, 'conflict', 'Container runs without its endpoint'),
  report_missing: entry(503, 'unavailable', 'Host has not reported its endpoints', true),
  save_failed: entry(502, 'unavailable', 'Agent cannot write its files', true),
  port_lost: entry(502, 'unavailable', 'Another program has a port of the agent', true),
  swarm_port_missed: entry(502, 'unavailable', 'Docker Swarm has not got its port', true),
  lease_exists: entry(409, 'conflict', 'Lease already exists'),
  precondition_failed: entry(412, 'conflict', 'Precondition failed: the resource has changed'),
  idempotency_key_reused: entry(422, 'usage', 'Idempotency key already used for another request'),
  fenced: entry(409, 'conflict', 'Fenced: another instance has taken over', true),
  // The consensus group.
  change_in_progress: entry(409, 'conflict', 'Another membership change is in progress', true),
  configuration_changed: entry(409, 'conflict', 'Cluster members have changed'),
  term_not_opened: entry(503, 'unavailable', 'Leader was just elected and is not ready yet', true),
  invalid_configuration: entry(422, 'usage', 'Invalid cluster configuration'),
  learner_behind: entry(409, 'conflict', 'Learner has not caught up with the leader', true),
  recovering: entry(409, 'conflict', 'Replica is still recovering lost log entries', true),
  already_leader: entry(409, 'conflict', 'Member is already the leader'),
  no_successor: entry(409, 'conflict', 'No other member can become leader'),
  quorum_present: entry(409, 'conflict', 'Cluster has a leader: no recovery needed'),
  preview_outdated: entry(409, 'conflict', 'Replica has changed since the preview'),
  locked: entry(503, 'unavailable', 'Replica is locked: its log is encrypted'),
  wrong_key: entry(403, 'denied', 'Wrong key for the encrypted log'),
  not_encrypted: entry(409, 'conflict', 'Log is not encrypted'),
  version_unsupported: entry(409, 'conflict', 'Not supported by all members yet'),
  backup_damaged: entry(422, 'usage', 'Backup file is damaged'),
  file_differs: entry(409, 'conflict', 'File exists and was not written by an installation'),
  replica_running: entry(409, 'conflict', 'Replica is running on this data directory'),
  // The store.
  no_space: entry(507, 'conflict', 'Store quota exceeded'),
  store_corrupt: entry(503, 'conflict', 'Store is corrupt: replicas differ'),
  too_stale: entry(503, 'unavailable', 'Replica data is older than allowed', true),
  revision_compacted: entry(410, 'notFound', 'Revision has been compacted'),
  revision_future: entry(400, 'usage', 'Revision is in the future'),
  key_invalid: entry(400, 'usage', 'Key is empty or too long'),
  request_superseded: entry(409, 'conflict', 'Superseded by a later request of the same client'),
  not_leader: entry(503, 'unavailable', 'Replica is not the leader', true),
  no_leader: entry(503, 'unavailable', 'No leader', true),
  external_store: entry(409, 'conflict', 'Not available with an external etcd'),
  // Failures.
  overloaded: entry(429, 'unavailable', 'Too many requests', true),
  unavailable: entry(503, 'unavailable', 'Service unavailable', true),
  deadline_exceeded: entry(504, 'unavailable', 'Request timed out', true),
  unknown_outcome: entry(504, 'unknown', 'Request timed out; its outcome is unknown'),
  internal: entry(500, 'internal', 'Internal error'),
} as const satisfies Record<string, ErrorCodeEntry>;

export type ErrorCode = keyof typeof errorCodes;

/** Whether access was denied, so that repeating the request with the same token cannot succeed. */
export function isDenied(code: ErrorCode): boolean {
  return errorCodes[code].exit === exitCodes.denied;
}

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(errorCodes, code);
}
