// Three etcd members with the settings that a user gets by default.

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import type { ServiceProcess } from '@skein/local-cluster';
import { waitFor } from './bench-run';
import { EtcdClient } from './etcd-client';
import type { Peer, PeerClient } from './peer';
import { loopbackProcess } from './processes';

export interface EtcdPeerOptions {
  readonly dataDir: string;
  readonly etcd: string;
}

/** Skein's managers use etcd's usual port. */
const clientPort = (at: number): number => 12_379 + at * 10;
const peerPort = (at: number): number => clientPort(at) + 1;
const address = (port: number): string => `127.0.0.1:${port}`;
const url = (port: number): string => `http://${address(port)}`;

export class EtcdPeer implements Peer {
  readonly name = 'etcd';
  readonly members = ['e1', 'e2', 'e3'];
  private readonly processes = new Map<string, ServiceProcess>();
  private readonly addresses = this.members.map((_, at) => address(clientPort(at)));
  private readonly etcd = new EtcdClient(this.addresses);

  constructor(private readonly options: EtcdPeerOptions) {}

  async start(): Promise<void> {
    const { dataDir } = this.options;
    mkdirSync(join(dataDir, 'logs'), { recursive: true });
    for (const [at, name] of this.members.entries()) {
      const spec = { name, command: this.command(name, at), env: {}, saysReady: false };
      this.processes.set(name, loopbackProcess(spec, dataDir));
    }
    await this.revive(this.members);
    await this.whole();
  }

  async stop(): Promise<void> {
    await this.etcd.close();
    await Promise.all([...this.processes.values()].map((process) => process.stop()));
    rmSync(this.options.dataDir, { recursive: true, force: true });
  }

  async leader(): Promise<string> {
    for (const [at, member] of this.addresses.entries()) {
      const status = await this.etcd.status(member).catch(() => undefined);
      const isLeader = status !== undefined && status.leader === status.header?.memberId;
      if (isLeader) return this.members[at] ?? '';
    }
    throw new SkeinError('no_leader', 'etcd has no leader');
  }

  async kill(member: string): Promise<void> {
    await this.processes.get(member)?.kill();
  }

  async revive(members: readonly string[]): Promise<void> {
    for (const member of members) this.processes.get(member)?.start();
  }

  whole(): Promise<void> {
    return waitFor('the members of etcd to form a cluster', () => this.isWhole());
  }

  /** Every member knows the leader and is near its index. It may lag a little, since other clients may write. */
  private async isWhole(): Promise<boolean> {
    const all = await Promise.all(this.addresses.map((member) => this.etcd.status(member)));
    const indices = all.map(({ raftIndex }) => Number(raftIndex));
    const known = all.every(({ leader }) => leader !== 0n && leader === all[0]?.leader);
    return known && Math.max(...indices) - Math.min(...indices) < 100;
  }

  async client(): Promise<PeerClient> {
    const at = this.members.indexOf(await this.leader());
    return new EtcdClient([address(clientPort(at))]);
  }

  attempt(timeoutMs: number, read?: boolean): Promise<void> {
    return this.etcd.attempt(timeoutMs, read);
  }

  pids(): (number | null)[] {
    return [...this.processes.values()].map(({ pid }) => pid);
  }

  private command(name: string, at: number): string[] {
    const cluster = this.members.map((each, place) => `${each}=${url(peerPort(place))}`);
    return [
      this.options.etcd,
      ...['--name', name],
      ...['--data-dir', join(this.options.dataDir, name)],
      ...['--listen-client-urls', url(clientPort(at))],
      ...['--advertise-client-urls', url(clientPort(at))],
      ...['--listen-peer-urls', url(peerPort(at))],
      ...['--initial-advertise-peer-urls', url(peerPort(at))],
      ...['--initial-cluster', cluster.join(',')],
      ...['--initial-cluster-state', 'new'],
      ...['--logger', 'zap', '--log-level', 'warn'],
    ];
  }
}
