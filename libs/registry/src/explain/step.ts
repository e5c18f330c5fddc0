// A step of a traced path, and the data about each end.

import type {
  AddressRecord,
  ReplyOf,
  agentStatusContract,
  explainContract,
} from '@skein/contracts';
import type { EndpointEntry, HostEntry } from '../state/entries';

export type Step = ReplyOf<typeof explainContract>['steps'][number];
export type AgentStatus = ReplyOf<typeof agentStatusContract>;

export interface HostEnd {
  readonly hostId: string;
  readonly host: HostEntry | undefined;
  /** Expected digest of the host's share. */
  readonly digest: string;
  /** Revision up to which the agent has acknowledged its share. */
  readonly acked: number;
  /** Status of the agent, or why there is none. */
  readonly status: AgentStatus | { readonly unreachable: string };
}

export interface End extends HostEnd {
  readonly endpoint: EndpointEntry;
  /** Record of each address in the store. */
  readonly records: readonly { readonly address: string; readonly record: AddressRecord | null }[];
}

/** A step without a result does not count as failed. */
export function unknownStep(name: string, detail: string, facts: Step['facts']): Step {
  return { step: name, ok: false, isUnknown: true, detail, facts };
}

export function step(name: string, ok: boolean, detail: string, facts: Step['facts']): Step {
  return { step: name, ok, detail, facts };
}
