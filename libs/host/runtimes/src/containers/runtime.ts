// A container runtime, as an adapter. It turns its own answers and events into the values of
// container.ts, and starts a container when it is told to. It decides nothing.

import type { Container, ListedContainer } from './container';

export type RuntimeName = 'docker' | 'podman';

export const titleOf = { docker: 'Docker', podman: 'Podman' } as const;

/** An event only says which container to inspect, so a missed or repeated one does no harm. */
export interface ContainerEvent {
  readonly kind:
    | 'created'
    | 'started'
    | 'connected'
    | 'renamed'
    | 'paused'
    | 'resumed'
    | 'changed'
    | 'disconnected'
    | 'ended'
    | 'removed';
  readonly id: string;
  /** The container's Compose project. */
  readonly project?: string | undefined;
}

/** `Inspected` may have more fields, which only the runtime itself reads. */
export interface Runtime<Inspected extends Container = Container> {
  /** Whether the inspection of a paused container may never be answered. */
  readonly mayHangOnPaused: boolean;
  /** Whether the runtime may have a container that concerns Skein. If not, it is not called. */
  isNeeded(): boolean;
  /** Returns the ids of the endpoints that it has attached, and that it has not detached yet. */
  endpoints(): Pick<ReadonlySet<string>, 'has' | 'size'>;
  /** Whether the addresses of a stopped container are those of one of its containers. */
  keeps(use: KeptUse): boolean;

  /** Passes on its events. Ends when the runtime stops, or when `signal` aborts. */
  follow(listener: (event: ContainerEvent) => void, signal: AbortSignal): Promise<void>;
  /** Returns all containers in any state, or only the one with this id. */
  list(id?: string): Promise<ListedContainer[]>;
  /** Returns null if the container does not exist. */
  inspect(id: string): Promise<Inspected | null>;
  /** Gives the container's resolver the settings that no call of the runtime has told. */
  passSettings(container: Inspected, siblings: readonly ListedContainer[]): void;

  /** Returns the containers that do not run, and whose last start has failed. */
  failedStarts(): Promise<Container[]>;
  /** Returns false without a start if somebody else has started the container since its failure. */
  start(container: Container): Promise<boolean>;

  /** Makes all requests fail, also those in progress. */
  close(): Promise<void>;
}

export interface KeptUse {
  readonly id: string;
  readonly engine?: 'docker' | undefined;
  readonly container?: { readonly isListed?: boolean | undefined } | undefined;
}
