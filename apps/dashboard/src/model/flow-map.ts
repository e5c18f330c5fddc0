// Where the picture of a network's flows has its boxes and lines: clients on the left, and on the right servers with a row for each port.

import {
  flowKey,
  flowPortText,
  mergeFlows,
  peerText,
  type Flow,
  type FlowPeer,
} from '@skein/share';

export const rowHeight = 26;
const gap = 12;
/** More would not be readable. The table has all. */
export const maxDrawnFlows = 40;

export interface Box {
  readonly key: string;
  readonly peer: FlowPeer;
  readonly top: number;
  readonly height: number;
  /** Of a server, below its name. */
  readonly ports: readonly string[];
}

export interface Line {
  readonly key: string;
  readonly flow: Flow;
  readonly fromY: number;
  readonly toY: number;
}

export interface FlowMap {
  readonly clients: readonly Box[];
  readonly servers: readonly Box[];
  /** Refused ones last, so that they are on top. */
  readonly lines: readonly Line[];
  readonly height: number;
}

export const flowTitle = (flow: Flow): string =>
  `${peerText(flow.from)} to ${peerText(flow.to)}, ${flowPortText(flow)}`;

/** No rule allows it, and the network refuses it or would. */
export const isRefused = ({ verdict, rule }: Flow): boolean =>
  verdict !== 'allowed' && rule === undefined;

/**
 * Returns one flow for each client, server and port. Hosts count it apart for each verdict that it
 * has had, but here it has the one of a new connection.
 */
export function presentFlows(flows: readonly Flow[], policy: string | undefined): Flow[] {
  const refusal = policy === 'deny' ? 'denied' : policy === 'audit' ? 'audited' : 'allowed';
  return mergeFlows(flows.map((flow) => ({ ...flow, verdict: flow.rule ? 'allowed' : refusal })));
}

const keyOf = (peer: FlowPeer): string => `${peer.kind} ${peerText(peer)}`;

export function flowMapOf(all: readonly Flow[]): FlowMap {
  const flows = all
    .toSorted((a, b) => Number(isRefused(b)) - Number(isRefused(a)) || b.count - a.count)
    .slice(0, maxDrawnFlows)
    .reverse();
  const peersAt = (end: 'from' | 'to'): FlowPeer[] =>
    [...new Map(flows.map((flow) => [keyOf(flow[end]), flow[end]])).values()].sort((a, b) =>
      peerText(a).localeCompare(peerText(b)),
    );
  const clients = peersAt('from');
  const into = (peer: FlowPeer): Flow[] => flows.filter(({ to }) => keyOf(to) === keyOf(peer));
  // A server near its clients has fewer crossing lines.
  const placeOf = (peer: FlowPeer): number => {
    const places = into(peer).map(({ from }) => clients.map(keyOf).indexOf(keyOf(from)));
    return places.reduce((sum, place) => sum + place) / places.length;
  };
  const servers = peersAt('to').sort((a, b) => placeOf(a) - placeOf(b));
  const portsOf = (peer: FlowPeer): string[] =>
    [...new Set(into(peer).map(flowPortText))].sort((a, b) =>
      a.localeCompare(b, 'en', { numeric: true }),
    );
  const columns = [
    clients.map((peer) => ({ peer, ports: [] })),
    servers.map((peer) => ({ peer, ports: portsOf(peer) })),
  ];
  const height = Math.max(...columns.map((column) => filled(column) + gap * column.length));
  const [left = [], right = []] = columns.map((column) => spread(column, height));
  const boxOf = (boxes: Box[], peer: FlowPeer) =>
    boxes.find(({ key }) => key === keyOf(peer)) as Box;
  const lines = flows.map((flow): Line => {
    const [client, { top, ports }] = [boxOf(left, flow.from), boxOf(right, flow.to)];
    const toY = top + (ports.indexOf(flowPortText(flow)) + 1.5) * rowHeight;
    return { key: flowKey(flow), flow, fromY: client.top + client.height / 2, toY };
  });
  return { clients: left, servers: right, lines, height };
}

type Unplaced = Pick<Box, 'peer' | 'ports'>;

const heightOf = ({ ports }: Unplaced): number => (ports.length + 1) * rowHeight;
const filled = (column: readonly Unplaced[]): number =>
  column.reduce((sum, box) => sum + heightOf(box), 0);

function spread(column: readonly Unplaced[], height: number): Box[] {
  const space = (height - filled(column)) / column.length;
  return column.map((box, at) => {
    const top = filled(column.slice(0, at)) + space * (at + 0.5);
    return { ...box, key: keyOf(box.peer), top, height: heightOf(box) };
  });
}
