// Skein's managers as clients of their etcd API see them.

import { EtcdClient, runEtcdLoad, type EtcdPrograms } from './etcd-clients';
import type { Sample } from './figure';
import type { Load, Peer } from './peer';
import type { SkeinPeer } from './skein-peer';

export class EtcdApiPeer implements Peer {
  readonly name = 'skein-etcd-api';
  readonly members: readonly string[];
  private readonly etcd: EtcdClient;

  /** The managers must answer the etcd API. Others can use them at the same time. */
  constructor(
    private readonly managers: SkeinPeer,
    private readonly programs: EtcdPrograms,
  ) {
    this.members = managers.members;
    this.etcd = new EtcdClient(this.members.map((member) => managers.etcdAddress(member)));
  }

  start(): Promise<void> {
    return this.managers.start();
  }

  async stop(): Promise<void> {
    this.etcd.close();
    await this.managers.stop();
  }

  leader(): Promise<string> {
    return this.managers.leader();
  }

  kill(member: string): Promise<void> {
    return this.managers.kill(member);
  }

  revive(members: readonly string[]): Promise<void> {
    return this.managers.revive(members);
  }

  whole(): Promise<void> {
    return this.managers.whole();
  }

  /** Uses the leader, as with etcd. */
  async run(load: Load): Promise<Sample> {
    return runEtcdLoad(this.programs.load, this.managers.etcdAddress(await this.leader()), load);
  }

  attempt(timeoutMs: number, read?: boolean): Promise<void> {
    return this.etcd.attempt(timeoutMs, read);
  }

  pids(): (number | null)[] {
    return this.managers.pids();
  }
}
