// Three etcd members with the settings that a user gets by default, and a given election timeout.

import { SkeinError } from '@skein/contracts';
import { EtcdCluster } from '@skein/harness/etcd';
import { waitFor } from './bench-run';
import { EtcdClient, runEtcdLoad, type EtcdPrograms } from './etcd-clients';
import type { Sample } from './figure';
import type { Load, Peer } from './peer';

export interface EtcdPeerOptions {
  readonly dataDir: string;
  readonly etcd: EtcdPrograms;
  readonly electionMs: number;
}

export class EtcdPeer implements Peer {
  readonly name = 'etcd';
  readonly members = ['e1', 'e2', 'e3'];
  private cluster!: EtcdCluster;
  private etcd!: EtcdClient;

  constructor(private readonly options: EtcdPeerOptions) {}

  async start(): Promise<void> {
    const { dataDir: folder, etcd, electionMs } = this.options;
    this.cluster = await EtcdCluster.start(3, { program: etcd.server, folder, electionMs });
    this.etcd = new EtcdClient(this.cluster.addresses);
    this.cluster.beforeStop(() => this.etcd.close());
    await this.whole();
  }

  async stop(): Promise<void> {
    await this.cluster?.stop();
  }

  async leader(): Promise<string> {
    for (const [at, member] of this.cluster.addresses.entries()) {
      const status = await this.etcd.status(member).catch(() => undefined);
      const isLeader = status !== undefined && status.leader === status.header?.memberId;
      if (isLeader) return this.members[at] ?? '';
    }
    throw new SkeinError('no_leader', 'etcd has no leader');
  }

  async kill(member: string): Promise<void> {
    await this.cluster.kill(member);
  }

  async revive(members: readonly string[]): Promise<void> {
    for (const member of members) await this.cluster.restart(member);
  }

  whole(): Promise<void> {
    return waitFor('the members of etcd to form a cluster', () => this.isWhole());
  }

  /** Every member knows the leader and is near its index. It may lag a little, since other clients may write. */
  private async isWhole(): Promise<boolean> {
    const all = await Promise.all(this.cluster.addresses.map((member) => this.etcd.status(member)));
    const indices = all.map(({ raftIndex }) => Number(raftIndex));
    const known = all.every(({ leader }) => leader !== 0n && leader === all[0]?.leader);
    return known && Math.max(...indices) - Math.min(...indices) < 100;
  }

  async run(load: Load): Promise<Sample> {
    const at = this.members.indexOf(await this.leader());
    return runEtcdLoad(this.options.etcd.load, this.cluster.addresses[at] ?? '', load);
  }

  attempt(timeoutMs: number, read?: boolean): Promise<void> {
    return this.etcd.attempt(timeoutMs, read);
  }

  pids(): number[] {
    return this.cluster.pids;
  }
}
