// The interface of a measured store: a cluster of three members on this machine, and its client.

import type { Sample } from './figure';

/** Writes `keys` keys below `prefix`, `batch` of them in each transaction. */
export interface FillLoad {
  readonly kind: 'fill';
  readonly callers: number;
  readonly prefix: string;
  readonly keys: number;
  readonly batch: number;
}

/** Each caller starts a new call as soon as its last one is answered. Gets are linearizable. */
export interface CallLoad extends Omit<FillLoad, 'kind'> {
  readonly kind: 'puts' | 'gets' | 'transactions';
  readonly warmUpMs: number;
  readonly durationMs: number;
  /** Skein's client sends one message for each call, as that of etcd always does. */
  readonly isUnbatched?: boolean;
}

/** The callers write as fast as they can, until each watcher has received each write. */
export interface WatchLoad extends Pick<FillLoad, 'callers' | 'prefix'> {
  readonly kind: 'watches';
  readonly watchers: number;
  readonly writes: number;
}

export type Load = FillLoad | CallLoad | WatchLoad;

/** The timeout of a cluster on a LAN, and that of one on public addresses, which is etcd's default. */
export const electionMs = { usual: 250, wide: 1_000 };

export interface Peer {
  readonly name: 'skein' | 'skein-etcd-api' | 'etcd' | 'build';
  readonly members: readonly string[];
  /** Starts the members and what they need; resolves when writes succeed. */
  start(): Promise<void>;
  /** Stops everything and deletes its data. */
  stop(): Promise<void>;
  leader(): Promise<string>;
  /** Sends SIGKILL; resolves when the process has ended. */
  kill(member: string): Promise<void>;
  /** Restarts killed members with their disks; resolves when the processes run. */
  revive(members: readonly string[]): Promise<void>;
  /** Resolves when every member follows the leader and has all committed entries. */
  whole(): Promise<void>;
  /** Runs the load through one connection of the store's own client. */
  run(load: Load): Promise<Sample>;
  /** Tries once to write (or to read, with `read`) through any member; rejects after `timeoutMs`. */
  attempt(timeoutMs: number, read?: boolean): Promise<void>;
  /** Of the members and the programs that they need. */
  pids(): (number | null)[];
}
