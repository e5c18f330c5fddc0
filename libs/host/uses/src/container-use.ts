// The facts about a container that decide who gets its addresses next.

import type { KeptAs } from '@skein/share';
import { isRunning, type Use } from './address-state';

export interface Container {
  readonly name: string;
  readonly id?: string | undefined;
  /** It asks for its addresses, so no other container may get them by a guess. */
  readonly isFixed?: boolean | undefined;
  /** Podman lists it, so the agent can tell when it has been removed. */
  readonly isListed?: boolean | undefined;
  /** It has no restart policy, as far as the host knows. */
  readonly isJob?: boolean | undefined;
  /** Its addresses are a spare now. It still gets them if it is created again in time. */
  readonly isRemoved?: boolean | undefined;
  /** Its default route belongs to another network: that of its own project. */
  readonly yieldsRoute?: boolean | undefined;
}

export interface ContainerUse extends Use {
  readonly networkId: string;
  readonly addresses: readonly string[];
  readonly mac: string;
  readonly engine?: 'docker' | undefined;
  /** Absent until the runtime has named it. */
  readonly container?: Container | undefined;
  /** The runtime did not say which container starts, so `container` is still the former one. */
  readonly isGuessed?: boolean | undefined;
}

/** Returns why a stopped use gives way before others. Undefined: its container is expected back. */
export function keptAs({ state, container }: ContainerUse): KeptAs | undefined {
  if (state !== 'stopped') return undefined;
  if (container === undefined || container.isRemoved === true) return 'spare';
  return container.isJob === true && container.isFixed !== true ? 'job' : undefined;
}

/** Whether a container runs with the addresses, and the host does not know yet which one. */
export function isGuessed(use: ContainerUse): boolean {
  return isRunning(use) && use.isGuessed === true;
}

export function isGivenUp({ state }: Use): boolean {
  return state === 'released' || state === 'ended';
}

export function isOfOne({ container }: ContainerUse, containers: readonly Container[]): boolean {
  return containers.some(
    ({ name, id }) => name === container?.name || (id && id === container?.id),
  );
}
