// A container as Skein knows it. Each runtime turns its own answers into these values, and all
// decisions in this folder are made from them. Pure.

import type { KnownContainer } from '@skein/agent';
import type { ContainerReference } from '@skein/contracts';
import { projectNameOf, type IgnoredOption } from '@skein/share';
import * as z from 'zod';
import { endpointNames, type EndpointNames } from './container-names';
import type { PublishedPort } from './published-ports';

/** As Docker and Podman report them. */
export const mountsSchema = z.array(z.object({ Destination: z.string().optional() })).nullish();
type Mounts = z.output<typeof mountsSchema>;

export type Labels = Readonly<Record<string, string>>;

/** A container is `created` until its process runs, and `stopping` once it has its stop signal. */
export type ContainerState =
  | 'created'
  | 'running'
  | 'paused'
  | 'stopping'
  | 'restarting'
  | 'stopped';

/** The facts about a container that the list of its runtime has. */
export interface ListedContainer {
  readonly id: string;
  /**
   * The name that its user knows. The container with the namespaces of a pod has the pod's name.
   */
  readonly name: string;
  readonly labels: Labels;
  /** Its name, service and labels in the form that Skein's networks take. */
  readonly names: EndpointNames;
  readonly project: string | undefined;
  readonly state: ContainerState;
  readonly attachments: readonly Attachment[];
  /** The id of the container whose network namespace it uses. It is a *guest* of that container. */
  readonly namespaceOwner: string | undefined;
}

/** A container with the facts of an inspection. */
export interface Container extends ListedContainer {
  readonly runtime: ContainerReference['runtime'];
  /** The rootless user who owns it, and who can make its runtime say anything. */
  readonly user?: string | undefined;
  readonly image: string;
  readonly createdAtMs: number;
  /** 0 if it has never run. */
  readonly startedAtMs: number;
  /** Undefined if it has no health check. */
  readonly health: Health | undefined;
  /** Whether its runtime starts it again when it has ended, or after a boot. */
  readonly hasRestartPolicy: boolean;
  readonly failedStart: FailedStart | undefined;
  readonly pid: number;
  /** The path of its network namespace, if the agent can see that. */
  readonly netns: string | undefined;
  readonly hostname: string | undefined;
  readonly env: readonly string[];
  readonly mounts: Mounts;
  /** The ports of `-p`. */
  readonly ports: readonly PublishedPort[];
  /** In the form that its user has written, such as `80`, `53/UDP` or `8000-8009/tcp`. */
  readonly exposedPorts: readonly string[];
  /** The servers of `--dns`. */
  readonly nameServers: readonly string[];
  /** The ids of the containers that its runtime starts before it. */
  readonly dependencies: readonly string[];
  /** Present if it holds the namespaces of a pod. `members` are the pod's other containers. */
  readonly pod?: { readonly holderName: string; readonly members: readonly Container[] };
}

export type Health = 'starting' | 'healthy' | 'unhealthy';

/** A container's connection to one network of its runtime. */
export interface Attachment {
  /** The runtime's name for the network. Empty if the runtime does not tell it. */
  readonly network: string;
  /** The id of the Skein network. Null: it is none. Undefined: the runtime does not tell. */
  readonly networkId: string | null | undefined;
  /** Absent in other networks than Skein's, and while the container does not run. */
  readonly endpoint?: ContainerEndpoint | undefined;
  /** Absent if the runtime does not tell them. */
  readonly aliases?: readonly string[] | undefined;
  /** The runtime serves the names of this network itself, in place of Skein's. */
  readonly hasRivalNameServer?: boolean | undefined;
  /** Options of the container that have no effect in this network. */
  readonly ignoredOptions?: readonly IgnoredOption[] | undefined;
}

export interface ContainerEndpoint {
  readonly id: string;
  readonly networkId: string;
  readonly mac: string;
  /** Its name while the container has none that can be resolved. */
  readonly defaultName: string;
  /**
   * The namespace that the runtime's call has named. Such a call has also given the container's id
   * and its aliases. Docker's calls give none of these.
   */
  readonly calledNetns?: string | undefined;
  /** The facts that decide who gets its addresses next. */
  readonly traits?: Pick<KnownContainer, 'isFixed' | 'isListed' | 'yieldsRoute'> | undefined;
}

export type SkeinAttachment = Attachment & { readonly endpoint: ContainerEndpoint };

export interface FailedStart {
  /**
   * - `outage`: the agent or the cluster was away, or the host was drained.
   * - `boot`: a booting Docker could not tell whose start it was.
   * - `refusal`: Skein has refused it for a reason that an operator must remove.
   * - `dependency`: the container `awaited` did not run.
   * - `other`: Skein has not caused it.
   */
  readonly cause: 'outage' | 'boot' | 'refusal' | 'dependency' | 'other';
  readonly error: string;
  /** An id or a name. */
  readonly awaited?: string;
}

/** Returns the fields of a container that follow from its name and its labels. */
export function identityOf(
  name: string,
  labels: Labels,
): Pick<ListedContainer, 'name' | 'labels' | 'names' | 'project'> {
  const { names } = endpointNames({ name, labels });
  return { name, labels, names, project: projectNameOf(names) };
}

/** Whether the container has a process. */
export function isAlive({ state }: Pick<ListedContainer, 'state'>): boolean {
  return state === 'running' || state === 'paused' || state === 'stopping';
}

export function skeinAttachments({ attachments }: ListedContainer): SkeinAttachment[] {
  return attachments.filter((attachment): attachment is SkeinAttachment => !!attachment.endpoint);
}

/** Docker and Podman have the same words for the policies. */
export function isRestartPolicy(policy = ''): boolean {
  return !['', 'no', 'never'].includes(policy);
}

/** Docker and Podman have the same words for the results too. */
export function healthOf(status: string | undefined): Health | undefined {
  return status === 'starting' || status === 'healthy' || status === 'unhealthy'
    ? status
    : undefined;
}

/** Swarm never starts the container of a task again. */
export function isSwarmTask(labels: Labels): boolean {
  return labels['com.docker.swarm.task.id'] !== undefined;
}
