// A container of the simulated engine. The checkers take it as the truth.

export interface ContainerSpec {
  readonly name: string;
  readonly networkId: string;
  readonly service: string;
  /** Its Compose project. */
  readonly project?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly aliases?: readonly string[];
  /** As with `--mac-address` and `--ip`. */
  readonly mac?: string;
  readonly address?: string;
  /** As with `--publish PORT:80`. */
  readonly hostPort?: number;
  readonly isIpv6Disabled?: boolean;
  /** It has no restart policy. */
  readonly isJob?: boolean;
}

/** The engine's endpoint for one run of a container. */
export interface Endpoint {
  readonly id: string;
  readonly objectId: string;
  readonly sandbox: string;
  readonly mac: string;
  /** With prefix length, by the id of their pool. */
  readonly addresses: Map<string, string>;
}

export interface Container {
  id: string;
  spec: ContainerSpec;
  isHealthy: boolean;
  /** Whether it passes the check of its service. */
  isListening: boolean;
  /** All but jobs have the restart policy `unless-stopped`. This is false after `docker stop`. */
  isWanted: boolean;
  /** Set while its process runs. */
  run: Endpoint | undefined;
  /** Set from the creation of the endpoint until its deletion, also across a power cut. */
  endpoint: Endpoint | undefined;
  /** Lists show the state from before the start or stop that is under way. */
  listed: {
    readonly state: 'created' | 'running' | 'restarting' | 'exited';
    readonly endpoint?: Endpoint;
  };
  /** The reason why its last start has failed. */
  error: string;
  startedAtMs: number;
}

export function labelsOf({ spec }: Container): object {
  // The containers of no project have the same names on all hosts.
  const project = spec.project
    ? { 'com.docker.compose.project': spec.project }
    : { 'skein.spread': 'true' };
  return { ...spec.labels, ...project, 'com.docker.compose.service': spec.service };
}

export const addressesOf = (endpoint: Endpoint | undefined): string[] => [
  ...(endpoint?.addresses.values() ?? []),
];
