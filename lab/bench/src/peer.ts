// The interface of a measured store: a cluster of three members on this machine, and its clients.

/** One connection of one process, like that of a service. Calls can run concurrently. */
export interface PeerClient {
  put(key: string, value: string): Promise<void>;
  /** Linearizable. */
  get(key: string): Promise<string | undefined>;
  /** All keys in one transaction. */
  putAll(keys: readonly string[], value: string): Promise<void>;
  /** Resolves when the watch is open. `onValues` gets the values of the events in each message. */
  watch(prefix: string, onValues: (values: readonly string[]) => void): Promise<() => void>;
  close(): Promise<void>;
}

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
  client(options?: { batching?: boolean }): Promise<PeerClient>;
  /** Tries once to write (or to read, with `read`) through any member; rejects after `timeoutMs`. */
  attempt(timeoutMs: number, read?: boolean): Promise<void>;
  /** Of the members and the programs that they need. */
  pids(): (number | null)[];
}
