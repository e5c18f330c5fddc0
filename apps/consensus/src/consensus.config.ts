// Settings of one replica. The defaults are for a local network: a crashed leader is replaced
// within half a second, or a second later if the store is idle.

import { idSchema } from '@skein/contracts';
import { replicaDefaults, type ReplicaSettings } from '@skein/replica';
import { commaList, oneOf, wholeNumber } from '@skein/service-boot';
import * as z from 'zod';

const number = (fallback: number, bounds: { min: number; max: number }) =>
  z.string().default(String(fallback)).pipe(wholeNumber(bounds));

export const consensusSchema = z
  .object({
    clusterId: idSchema.default('skein'),
    replicaId: idSchema,
    /** All voters of a new cluster, including this replica. Ignored once the log contains a configuration. */
    voters: commaList().pipe(z.array(idSchema)),
    /** For a replica that is added to an existing cluster: it has no voters and waits for the leader. */
    join: z.stringbool().default(false),
    dataDir: z.string().min(1),
    tickMs: wholeNumber({ min: 5, max: 1_000 }).optional(),
    /** Ticks without a leader before an election. The actual number is random, from this to twice as many. */
    electionTicks: wholeNumber({ min: 4, max: 100 }).optional(),
    heartbeatTicks: wholeNumber({ min: 1, max: 50 }).optional(),
    /**
     * How long the replicas of an idle store rest between heartbeats. See `timingOf` for the
     * defaults.
     */
    restMs: wholeNumber({ min: 0, max: 1_000 }).optional(),
    /** Priority in elections. With 0, the replica never starts one by itself. */
    priority: number(replicaDefaults.priority, { min: 0, max: 100 }),
    /** Lets the leader answer reads with consistency `lease` without asking a quorum. Must be equal on all replicas. */
    leaseReads: z.stringbool().default(true),
    /** A log write that takes longer makes a leader step down. */
    diskStallMs: number(replicaDefaults.diskStallMs, { min: 50, max: 60_000 }),
    /** Minimum number of revisions whose events and old values are kept. Compaction starts at twice as many. */
    historyRevisions: number(replicaDefaults.historyRevisions, { min: 10, max: 10_000_000 }),
    /** History that is older is compacted too. 0: no limit. */
    historyMs: number(replicaDefaults.historyMs, { min: 0, max: 86_400_000 * 366 }),
    /** A snapshot is taken after this many log entries, or bytes of log, since the last one. */
    snapshotEntries: number(replicaDefaults.snapshotEntries, { min: 10, max: 100_000_000 }),
    snapshotBytes: number(replicaDefaults.snapshotBytes, { min: 64 * 1_024, max: 2 ** 40 }),
    /** Entries before a snapshot that are kept for followers that lag slightly. */
    trailingEntries: number(replicaDefaults.trailingEntries, { min: 0, max: 10_000_000 }),
    /** Promotes each learner to voter as soon as it has caught up. */
    autoPromote: z.stringbool().default(false),
    /** The newest cluster protocol version that this replica offers. Tests of mixed versions set an older one. */
    protocolMax: number(replicaDefaults.protocolMax, { min: 1, max: replicaDefaults.protocolMax }),
    /** `keyfile`: the log is encrypted with a key from a file. `locked`: with a key that an operator enters after each start. */
    encryption: oneOf(['off', 'keyfile', 'locked']).default('off'),
    /** Default: `raft-log.key` in the data directory. Created if it does not exist. */
    keyFile: z.string().min(1).optional(),
    /** Port of the etcd API. Absent: it is off. 0: any free port. */
    etcdPort: wholeNumber({ min: 0, max: 65_535 }).optional(),
    etcdAddress: z.string().min(1).default('127.0.0.1'),
    /** File descriptor of a listening socket inherited from the parent process. Takes precedence over address and port. */
    etcdFd: wholeNumber({ min: 3, max: 1_023 }).optional(),
    /** The URL at which clients reach the API, for etcd's list of members. Default: from address and port. */
    etcdUrl: z.url().optional(),
    /** `tokens`: clients authenticate with an API token as password. `off`: everybody who reaches the port may read and write. */
    etcdAuth: oneOf(['tokens', 'off']).default('tokens'),
    /** PEM files. With both, the API uses TLS. */
    etcdTlsCert: z.string().min(1).optional(),
    etcdTlsKey: z.string().min(1).optional(),
    /** With this PEM file, clients need a certificate that it has signed. */
    etcdTlsClientCa: z.string().min(1).optional(),
  })
  .refine(
    ({ etcdTlsCert, etcdTlsKey }) => (etcdTlsCert === undefined) === (etcdTlsKey === undefined),
    {
      path: ['etcdTlsKey'],
      message: 'TLS requires both SKEIN_ETCD_TLS_CERT and SKEIN_ETCD_TLS_KEY',
    },
  )
  .refine(({ join, voters }) => join || voters.length > 0, {
    path: ['voters'],
    message: 'required unless SKEIN_JOIN is set',
  });
export type ConsensusConfiguration = Readonly<z.output<typeof consensusSchema>>;

export type Timing = Pick<
  ReplicaSettings,
  'tickMs' | 'electionTicks' | 'heartbeatTicks' | 'restMs'
>;

/**
 * An operator who has chosen a timeout expects it to hold, so the store then rests only if that is
 * set too.
 */
export function timingOf(config: Pick<ConsensusConfiguration, keyof Timing>): Timing {
  const { tickMs, electionTicks, heartbeatTicks, restMs } = config;
  const hasOwnTimeout = (tickMs ?? electionTicks ?? heartbeatTicks) !== undefined;
  return {
    tickMs: tickMs ?? replicaDefaults.tickMs,
    electionTicks: electionTicks ?? replicaDefaults.electionTicks,
    heartbeatTicks: heartbeatTicks ?? replicaDefaults.heartbeatTicks,
    restMs: restMs ?? (hasOwnTimeout ? 0 : replicaDefaults.restMs),
  };
}
