// Every metric of Skein, with its type, labels, services and help text. docs/reference/metrics.md has the same list; a test compares the two.

export type ServiceName = 'consensus' | 'ipam' | 'registry' | 'gateway' | 'host-agent';

export interface MetricEntry {
  readonly name: string;
  readonly type: 'histogram' | 'gauge';
  readonly labels: readonly string[];
  readonly services: readonly ServiceName[];
  readonly help: string;
}

const every: readonly ServiceName[] = ['consensus', 'ipam', 'registry', 'gateway', 'host-agent'];

export function isServiceName(text: string): text is ServiceName {
  return every.some((each) => each === text);
}

const metricOfType =
  (type: MetricEntry['type']) =>
  (
    name: string,
    services: readonly ServiceName[],
    help: string,
    labels: string[] = [],
  ): MetricEntry => ({ name, type, labels, services, help });
const histogram = metricOfType('histogram');
const gauge = metricOfType('gauge');

export const catalog = {
  natsConnected: gauge('skein_nats_connected', every, '1 if the service is connected to NATS.'),
  answerDuration: histogram(
    'skein_answer_duration_seconds',
    every,
    'Time to answer a request over NATS.',
    ['contract', 'code'],
  ),
  askDuration: histogram(
    'skein_ask_duration_seconds',
    every,
    'Time from sending a request over NATS to receiving its answer.',
    ['contract', 'code'],
  ),
  httpRequestDuration: histogram(
    'skein_http_request_duration_seconds',
    ['gateway'],
    'Time to answer an HTTP request.',
    ['method', 'route', 'status'],
  ),
  attachDuration: histogram(
    'skein_attach_duration_seconds',
    ['gateway'],
    'Time to attach an endpoint, until all live hosts of the network are ready.',
    ['code'],
  ),
  eventReaders: gauge('skein_event_readers', ['gateway'], 'Open event streams.'),
  commitDuration: histogram(
    'skein_commit_duration_seconds',
    ['consensus'],
    'Time to commit and apply the writes of a message.',
    ['code'],
  ),
  raftTerm: gauge('skein_raft_term', ['consensus', 'gateway'], 'Current Raft term.'),
  raftIsLeader: gauge('skein_raft_is_leader', ['consensus'], '1 if the manager is the leader.'),
  raftHasLeader: gauge(
    'skein_raft_has_leader',
    ['consensus', 'gateway'],
    '1 if the manager knows a leader.',
  ),
  raftLastIndex: gauge('skein_raft_last_index', ['consensus'], 'Index of the last log entry.'),
  raftCommitIndex: gauge(
    'skein_raft_commit_index',
    ['consensus'],
    'Index of the last committed log entry.',
  ),
  raftAppliedIndex: gauge(
    'skein_raft_applied_index',
    ['consensus'],
    'Index of the last applied log entry.',
  ),
  raftMemberLag: gauge(
    'skein_raft_member_lag',
    ['consensus', 'gateway'],
    'Log entries that a member is behind the leader; reported by the leader.',
    ['member'],
  ),
  raftMemberHealthy: gauge(
    'skein_raft_member_healthy',
    ['consensus', 'gateway'],
    '1 if the member answers the leader and its log is intact; reported by the leader.',
    ['member'],
  ),
  diskLatency: gauge(
    'skein_disk_latency_seconds',
    ['consensus'],
    'Recent time to write log entries to disk, with fsync.',
  ),
  storeRevision: gauge('skein_store_revision', ['consensus', 'gateway'], 'Revision of the store.'),
  storeKeys: gauge('skein_store_keys', ['consensus'], 'Number of keys in the store.'),
  storeBytes: gauge(
    'skein_store_bytes',
    ['consensus', 'gateway'],
    'Size of the keys and values in the store.',
  ),
  storeQuotaBytes: gauge(
    'skein_store_quota_bytes',
    ['consensus', 'gateway'],
    'Maximum size of the store; 0 if unlimited.',
  ),
  storeAlarms: gauge('skein_store_alarms', ['consensus', 'gateway'], 'Number of active alarms.'),
  etcdIsLeader: gauge(
    'skein_etcd_is_leader',
    ['gateway'],
    '1 if the member of an external etcd is the leader.',
    ['member'],
  ),
  etcdRequestDuration: histogram(
    'skein_etcd_request_duration_seconds',
    ['ipam', 'registry', 'gateway'],
    'Time until an external etcd answers a request.',
    ['method', 'code'],
  ),
  inOffice: gauge('skein_registry_in_office', ['registry'], '1 if the replica is the active one.'),
  pushDuration: histogram(
    'skein_push_duration_seconds',
    ['registry'],
    'Time to send a change to a host and receive the confirmation that its kernel has it.',
    ['code'],
  ),
  hosts: gauge('skein_hosts', ['registry'], 'Number of hosts by state: up, down.', ['state']),
  networks: gauge('skein_networks', ['registry'], 'Number of networks.'),
  problems: gauge(
    'skein_problem',
    ['registry'],
    '1 for each listed problem that follows from no other, and is not muted.',
    ['code', 'severity', 'subject'],
  ),
  publishedPorts: gauge(
    'skein_published_ports',
    ['registry'],
    'Number of published ports. Each port of a range counts.',
  ),
  endpoints: gauge('skein_endpoints', ['registry'], 'Number of endpoints in all networks.'),
  services: gauge(
    'skein_services',
    ['registry'],
    'Number of services: serving, failing (no backend can serve) or empty (no backends).',
    ['state'],
  ),
  serviceAddresses: gauge(
    'skein_service_addresses',
    ['registry'],
    'Number of addresses that services hold.',
  ),
  historyBytes: gauge('skein_history_bytes', ['registry'], 'Size of the history in registry.db.'),
  programDuration: histogram(
    'skein_program_duration_seconds',
    ['host-agent'],
    'Time to apply a change to the kernel.',
    ['code'],
  ),
  programmedRevision: gauge(
    'skein_programmed_revision',
    ['host-agent'],
    'Store revision that the kernel of the host has.',
  ),
  repairs: gauge(
    'skein_repairs',
    ['host-agent'],
    'Repairs of differences between the kernel and the store since the agent started.',
    ['kind'],
  ),
  spoofed: gauge(
    'skein_spoofed_frames',
    ['host-agent'],
    'Dropped frames that an endpoint sent with a foreign source address.',
    ['network'],
  ),
  fastPackets: gauge(
    'skein_fast_path_packets',
    ['host-agent'],
    'Packets that the fast path has forwarded since the agent started.',
    ['network'],
  ),
  fastBytes: gauge(
    'skein_fast_path_bytes',
    ['host-agent'],
    'Bytes that the fast path has forwarded since the agent started.',
    ['network'],
  ),
  serviceBytes: gauge(
    'skein_service_bytes',
    ['host-agent'],
    'Bytes that the containers of a service on this host have sent and received. Use `rate()`.',
    ['network', 'project', 'name', 'direction'],
  ),
  policyRefusals: gauge(
    'skein_policy_refusals',
    ['host-agent'],
    'Attempts that no rule allowed: `denied`, or passed and `audited`.',
    ['network', 'verdict'],
  ),
  flowsMissed: gauge(
    'skein_flows_missed',
    ['host-agent'],
    'Connections and flows for which the host had no room.',
    ['network'],
  ),
  strangers: gauge(
    'skein_stranger_frames',
    ['host-agent'],
    'Dropped VXLAN frames that no tunnel of a member host has sent.',
  ),
  tunnelPeers: gauge(
    'skein_tunnel_peers',
    ['host-agent'],
    'Peers in the tunnel: `connected`, `down`, or `stale` without a handshake for three minutes.',
    ['state'],
  ),
  members: gauge(
    'skein_gossip_members',
    ['host-agent'],
    'Number of hosts by gossip state: alive, suspect, dead, left.',
    ['state'],
  ),
} as const satisfies Record<string, MetricEntry>;

export type Metric = keyof typeof catalog;

/** In seconds: from the duration of an answer from memory to that of an election. */
export const durationBuckets = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];
