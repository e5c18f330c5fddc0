// The port through which an agent reads the connections in a network's namespace.

export interface FlowRequest {
  readonly netns: string;
  /** Its sets and counters whose names start with `sk-flows-` are read. */
  readonly table: string;
  /** Also lists the open connections: those that the namespace tracks, and those of TCP to these addresses in these sandboxes. */
  readonly open?: readonly { readonly sandbox: string; readonly addresses: readonly string[] }[];
}

/** In the names of the sets that count connections by the service address that a client called. */
export const calledFlows = 'called';

export interface CountedFlow {
  readonly source: string;
  /** After translation, except in the flows that are listed as called. */
  readonly destination: string;
  readonly protocol: number;
  readonly port?: number;
  readonly count: number;
}

/** An element of a set that rules fill. It expires some time after its last connection. */
export interface FlowElement extends CountedFlow {
  readonly set: string;
  readonly expiresInMs: number;
}

export interface FlowReading {
  readonly elements: readonly FlowElement[];
  /** Packets, by name of the counter. */
  readonly counters: Readonly<Record<string, number>>;
  readonly open: readonly CountedFlow[];
  /** The open connections for whose flows the list had no room. */
  readonly missedOpen?: number;
  /** The open flows that were translated, each with the address that its client has called. */
  readonly openAsCalled?: readonly CountedFlow[];
}

export interface FlowReader {
  /** Nothing if the namespace does not exist. */
  readFlows(request: FlowRequest): Promise<FlowReading>;
}
