// What a host's resolver process tells everyone who connects to its socket: the agent, and `skein doctor`.

export interface ResolverStatus {
  readonly pid: number;
  /** Identifies the program and its settings. An agent replaces a process that has another version than it would start. */
  readonly version: string;
  /** Why names do not resolve in a network, or on the host. */
  readonly faults: readonly string[];
  /** By Docker's id of an endpoint: null if Skein answers the queries of its container, else why not. */
  readonly engineEndpoints: Readonly<Record<string, string | null>>;
}

/** `/run/skein-resolver.sock` by default. Like the namespaces that the process serves, it is gone after a reboot. */
export function resolverSocket(netnsDir = '/run/netns', netnsPrefix = 'skein-'): string {
  return `${netnsDir.replace(/\/[^/]+\/*$/, '')}/${netnsPrefix}resolver.sock`;
}
