// A fast path from one desired state to the next, for when only endpoints have changed, and those of this host belong
// to a container engine or have no interface. Its cost depends on the number of changes, not on the size of the state.
// For everything else there is the full plan.

import { inOrder, type Change } from './change';
import {
  bareAddress,
  pluggedEndpoint,
  sourceOfEndpoint,
  vxlanName,
  type Desired,
  type DesiredEndpoint,
  type DesiredNetwork,
  type ForwardingRow,
  type OverlayEndpoint,
} from './desired';
import { pluggedFor } from './plan-sandbox';

/** An endpoint before and after a change. Absent where it did not exist. */
export interface EndpointChange {
  readonly before: OverlayEndpoint | undefined;
  readonly after: OverlayEndpoint | undefined;
}

export interface RowsChanged {
  readonly desired: Desired;
  readonly changes: readonly Change[];
}

interface Touched extends Ports {
  readonly network: DesiredNetwork;
  readonly rows: Map<string, ForwardingRow | undefined>;
  readonly neighbors: Map<string, string | undefined>;
}

/**
 * Returns null if the full plan is needed. Changes the given `desired`, which must not be used afterwards. Hosts and
 * networks, and which hosts have endpoints in which network, must be the same as before.
 */
export function changeRows(
  desired: Desired,
  changed: readonly EndpointChange[],
  self: string,
): RowsChanged | null {
  const networks = new Map([...desired.networks.values()].map((each) => [each.id, each]));
  const isRemote = ({ host }: OverlayEndpoint): boolean => host !== self;
  const isPort = (endpoint: OverlayEndpoint | undefined): endpoint is OverlayEndpoint =>
    endpoint !== undefined && !isRemote(endpoint) && endpoint.engine !== undefined;
  for (const { before, after } of changed) {
    for (const endpoint of [before, after]) {
      if (endpoint === undefined) continue;
      if (!networks.has(endpoint.networkId)) return null;
      if (isRemote(endpoint) && !desired.vteps.has(endpoint.host)) return null;
      if (!isRemote(endpoint) && endpoint.engine === undefined && endpoint.sandbox !== undefined) {
        return null;
      }
    }
    if (!isPort(after)) continue;
    // An existing endpoint keeps its port. A new one waits in the host's namespace for its engine.
    const isFit = isPort(before) ? isSamePort(before, after) : after.sandbox === undefined;
    if (!isFit) return null;
  }
  const touched = new Map<string, Touched>();
  const touchedIn = (networkId: string): Touched => {
    let known = touched.get(networkId);
    if (known === undefined) {
      const network = networks.get(networkId) as DesiredNetwork;
      known = { network, rows: new Map(), neighbors: new Map(), steps: [] };
      touched.set(networkId, known);
    }
    return known;
  };
  // First remove, then add: an address may move from one endpoint to another.
  for (const { before, after } of changed) {
    if (before === undefined) continue;
    if (isRemote(before)) takeAway(touchedIn(before.networkId), before);
    else if (isPort(before) && !isPort(after)) takePort(touchedIn(before.networkId), before);
  }
  for (const { before, after } of changed) {
    if (after === undefined) continue;
    const vtep = desired.vteps.get(after.host);
    if (isRemote(after) && vtep !== undefined) bring(touchedIn(after.networkId), after, vtep);
    else if (isPort(after)) {
      (isPort(before) ? movePort : bringPort)(touchedIn(after.networkId), after);
    }
  }
  const changes: Change[] = [];
  for (const each of touched.values()) {
    addNeighbors(each, changes);
    addRows(each, changes);
    changes.push(...each.steps);
  }
  const hasPorts = [...touched.values()].some(({ steps }) => steps.length > 0);
  return { desired: { ...desired }, changes: hasPorts ? inOrder(changes) : changes };
}

function takeAway({ network, rows, neighbors }: Touched, endpoint: OverlayEndpoint): void {
  const { mac, addresses } = endpoint;
  if (!rows.has(mac)) rows.set(mac, network.fdb.get(mac));
  own(network.fdb).delete(mac);
  for (const address of addresses.map(bareAddress)) {
    if (!neighbors.has(address)) neighbors.set(address, network.neighbors.get(address));
    own(network.neighbors).delete(address);
  }
}

function bring({ network, rows, neighbors }: Touched, endpoint: OverlayEndpoint, vtep: string) {
  const { mac, addresses } = endpoint;
  if (!rows.has(mac)) rows.set(mac, network.fdb.get(mac));
  own(network.fdb).set(mac, { port: vxlanName, vtep });
  for (const address of addresses.map(bareAddress)) {
    if (!neighbors.has(address)) neighbors.set(address, network.neighbors.get(address));
    own(network.neighbors).set(address, mac);
  }
}

const gone = 'no endpoint has it';
const isNew = 'endpoint is new';

/** Without object spread, which would take ten times as long: a burst can change tens of thousands of entries. */
function addNeighbors({ network, neighbors }: Touched, changes: Change[]): void {
  const { netns, id: networkId } = network;
  const kind = 'neighbor';
  for (const [address, before] of neighbors) {
    const mac = network.neighbors.get(address);
    if (mac === before) continue;
    if (mac === undefined) {
      changes.push({ kind, action: 'remove', netns, address, networkId, reason: gone });
    } else changes.push({ kind, action: 'put', netns, address, mac, networkId, reason: isNew });
  }
}

function addRows({ network, rows }: Touched, changes: Change[]): void {
  const { netns, id: networkId } = network;
  const kind = 'fdb';
  for (const [mac, before] of rows) {
    const row = network.fdb.get(mac);
    if (row === undefined) {
      if (before === undefined) continue;
      takeRow(network, mac, before, changes);
    } else if (row.port !== before?.port || row.vtep !== before.vtep) {
      const { port, vtep } = row;
      if (vtep === null) {
        // For a new port, its own steps add the row.
        if (before !== undefined && before.vtep !== null) takeRow(network, mac, before, changes);
        continue;
      }
      const reason = isNew;
      changes.push({
        kind,
        action: 'put',
        netns,
        mac,
        port,
        vtep,
        replaces: false,
        networkId,
        reason,
      });
    }
  }
}

function takeRow(
  { netns, id: networkId }: DesiredNetwork,
  mac: string,
  { port, vtep }: ForwardingRow,
  changes: Change[],
): void {
  const onVxlan = vtep !== null;
  const reason = gone;
  changes.push({ kind: 'fdb', action: 'remove', netns, mac, port, onVxlan, networkId, reason });
}

/** These maps were created by `desiredOf`, and only this file changes them. */
function own<Key, Value>(map: ReadonlyMap<Key, Value>): Map<Key, Value> {
  return map as Map<Key, Value>;
}

/** The changes to one network's ports. */
interface Ports {
  readonly network: DesiredNetwork;
  /** The previous rows, by MAC. */
  readonly rows: Map<string, ForwardingRow | undefined>;
  readonly steps: Change[];
}

/** Whether nothing changes in the kernel: the engine has only reported more about the endpoint. */
function isSamePort(before: OverlayEndpoint, after: OverlayEndpoint): boolean {
  return (
    before.networkId === after.networkId &&
    before.mac === after.mac &&
    before.addresses.join() === after.addresses.join()
  );
}

function takePort({ network, rows, steps }: Ports, endpoint: OverlayEndpoint) {
  const at = network.endpoints.findIndex(({ id }) => id === endpoint.id);
  const known = network.endpoints[at];
  if (known === undefined) return;
  (network.endpoints as DesiredEndpoint[]).splice(at, 1);
  if (!rows.has(known.mac)) rows.set(known.mac, network.fdb.get(known.mac));
  own(network.fdb).delete(known.mac);
  const { netns, id: networkId } = network;
  const { veth } = known;
  const reason = 'no endpoint here uses it';
  steps.push({ kind: 'veth', action: 'remove', netns, veth, networkId, reason });
  if (network.sources === undefined) return;
  own(network.sources).delete(veth);
  steps.push({ kind: 'source', action: 'remove', netns, port: veth, networkId, reason });
}

function bringPort({ network, rows, steps }: Ports, endpoint: OverlayEndpoint) {
  for (const plugged of pluggedEndpoint(network, endpoint)) {
    (network.endpoints as DesiredEndpoint[]).push(plugged);
    const { mac, veth } = plugged;
    if (!rows.has(mac)) rows.set(mac, network.fdb.get(mac));
    own(network.fdb).set(mac, { port: veth, vtep: null });
    if (network.sources !== undefined) {
      own(network.sources).set(veth, sourceOfEndpoint(plugged));
    }
    steps.push(...pluggedFor(network, plugged, false));
  }
}

/** The engine has reported the endpoint's sandbox. */
function movePort({ network }: Ports, endpoint: OverlayEndpoint): void {
  const at = network.endpoints.findIndex(({ id }) => id === endpoint.id);
  const [plugged] = pluggedEndpoint(network, endpoint);
  if (at >= 0 && plugged !== undefined) (network.endpoints as DesiredEndpoint[])[at] = plugged;
}
