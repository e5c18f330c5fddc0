// Collects the committed entries of a whole run from copies of stopped replicas' logs, so that compaction loses none. Reports replicas that
// have committed different entries at the same index.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LogEntry } from '@skein/raft';
import { RaftLog } from '@skein/raft-sqlite';
import { clusterId, replicaIds, type ConsensusCluster } from './consensus-cluster';

export class CommittedLog {
  private readonly entries = new Map<number, LogEntry>();
  private last = 0;
  readonly faults: string[] = [];

  get length(): number {
    return this.last;
  }

  /** Reads the log of a stopped replica, up to `commit` or to the replica's own commit index. */
  async gather(cluster: ConsensusCluster, replicaId: string, commit?: number): Promise<void> {
    const copy = mkdtempSync(join(tmpdir(), 'skein-log-'));
    try {
      cpSync(cluster.dataDir(replicaId), copy, { recursive: true });
      const log = await RaftLog.open({
        directory: copy,
        clusterId,
        replicaId,
        configuration: { incoming: [...replicaIds], outgoing: [], learners: [] },
        worker: null,
        onDurable: () => undefined,
        onFailure: () => undefined,
      });
      const { entries, hardState } = log.restored;
      await log.close();
      this.add(replicaId, entries, commit ?? hardState.commit);
    } finally {
      rmSync(copy, { recursive: true, force: true });
    }
  }

  /** All entries without a gap. Throws if one is missing. */
  all(): LogEntry[] {
    return Array.from({ length: this.last }, (_, at) => {
      const entry = this.entries.get(at + 1);
      if (entry === undefined) throw new Error(`entry ${at + 1} of ${this.last} was never seen`);
      return entry;
    });
  }

  private add(replicaId: string, entries: readonly LogEntry[], commit: number): void {
    for (const entry of entries) {
      if (entry.index > commit) break;
      const known = this.entries.get(entry.index);
      if (known === undefined) {
        this.entries.set(entry.index, { ...entry, data: Uint8Array.from(entry.data) });
        this.last = Math.max(this.last, entry.index);
      } else if (known.term !== entry.term || Buffer.compare(known.data, entry.data) !== 0) {
        this.faults.push(`${replicaId} committed another entry at ${entry.index}`);
      }
    }
  }
}
