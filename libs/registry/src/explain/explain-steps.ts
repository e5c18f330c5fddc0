// The steps from one endpoint to another, with a result for each: what is committed, who holds the addresses, what is programmed. Pure:
// works on the collected findings. The detail of a failed step describes the fault.

import { maxStatusRows, type ReplyOf, type explainContract } from '@skein/contracts';
import { spoofingRemedy } from '@skein/errors';
import { withoutPrefix } from '@skein/ip';
import { usedAddressesOf } from '@skein/share';
import { isPluggedRow } from '@skein/dataplane';
import type { NetworkEntry } from '../state/entries';
import { step, unknownStep, type End, type HostEnd, type Step } from './step';
import { mtuStep, probeStep } from './way-steps';

export interface Findings {
  readonly network: NetworkEntry;
  /** The network's MTU as its hosts receive it. */
  readonly mtu: number;
  readonly from: End;
  readonly to: End;
}

export function stepsOf({ network, mtu, from, to }: Findings): Step[] {
  const revision = Math.max(from.endpoint.revision, to.endpoint.revision);
  return [
    networkStep(network),
    mtuStep(network, mtu, endsByHost(from, to)),
    ...[from, to].map(committedStep),
    ...[from, to].map(holderStep),
    ...endsByHost(from, to).map(hostStep),
    ...endsByHost(from, to).map((end) => programmedStep(network, end, revision)),
    ...[from, to].flatMap((end) => pluggedSteps(network, end)),
    ...endsByHost(from, to).flatMap((end) => filterSteps(network, end)),
    ...rowSteps(network, from, to),
    ...probeSteps(network, from, to),
  ];
}

/** For a connection from outside that `entry` accepts and sends to `backend`. */
export function entrySteps(network: NetworkEntry, entry: HostEnd, backend: End): Step[] {
  return [
    committedStep(backend),
    holderStep(backend),
    hostStep(backend),
    programmedStep(network, backend, backend.endpoint.revision),
    ...pluggedSteps(network, backend),
    ...(entry.hostId === backend.hostId ? [] : [probeStep(network, entry, backend)]),
  ];
}

/** A failed step is more important than an unknown one. */
export function verdictOf(
  steps: readonly Step[],
): Pick<ReplyOf<typeof explainContract>, 'ok' | 'isUnknown' | 'firstWrong'> {
  const firstWrong = steps.findIndex(({ ok, isUnknown }) => !ok && isUnknown !== true);
  if (firstWrong !== -1) return { ok: false, firstWrong };
  const firstUnknown = steps.findIndex(({ ok }) => !ok);
  if (firstUnknown === -1) return { ok: true };
  return { ok: false, isUnknown: true, firstWrong: firstUnknown };
}

/** One endpoint for each host, since both may be on the same host. */
function endsByHost(from: End, to: End): End[] {
  return from.endpoint.host === to.endpoint.host ? [from] : [from, to];
}

function networkStep({ id, name, vni, revision }: NetworkEntry): Step {
  const detail = `Network ${name} exists since revision ${revision}`;
  return step('network', true, detail, { networkId: id, vni, revision });
}

function committedStep({ endpoint }: End): Step {
  const { id, name, host, addresses, mac, revision, created } = endpoint;
  const detail = `Endpoint ${name} exists since revision ${revision} with ${addresses.join(', ')}`;
  const { request, at } = created;
  const facts = { endpointId: id, host, addresses, mac, revision, request, at };
  return step('endpoint', true, detail, facts);
}

function holderStep({ endpoint, records }: End): Step {
  const wrong = records.find(
    ({ record }) => record?.state !== 'held' || record.endpointId !== endpoint.id,
  );
  const facts = { endpointId: endpoint.id, addresses: records.map(({ address }) => address) };
  if (wrong === undefined) {
    return step('holder', true, `The addresses of ${endpoint.name} are allocated to it`, facts);
  }
  const holder = wrong.record?.endpointId ?? null;
  const says = wrong.record === null ? 'free' : `${wrong.record.state} by ${holder ?? 'unknown'}`;
  const detail = `Address ${wrong.address} is not allocated to ${endpoint.name}: it is ${says}`;
  return step('holder', false, detail, { ...facts, holder });
}

function hostStep({ endpoint, host }: End): Step {
  if (host === undefined) {
    const detail = `Host ${endpoint.host} is not registered`;
    return step('host', false, detail, { host: endpoint.host });
  }
  const { id, name, state, since, reason, vtep } = host;
  const detail = `Host ${name} is ${state}${reason === undefined ? '' : `: ${reason}`}`;
  return step('host', state === 'up', detail, { host: id, state, since, vtep });
}

function programmedStep(
  { name }: NetworkEntry,
  { endpoint, status, acked, digest }: End,
  revision: number,
): Step {
  const { host } = endpoint;
  if ('unreachable' in status) {
    const detail = `The state of ${host} is unknown: its agent does not answer (${status.unreachable})`;
    return unknownStep('programmed', detail, { host });
  }
  const fault = status.faults?.find(({ endpointId }) => endpointId === undefined);
  if (fault !== undefined) {
    const { vni, code, message } = fault;
    const what = vni === undefined ? 'join the overlay' : `program network ${name}`;
    return step('programmed', false, `Host ${host} failed to ${what}: ${message}`, { host, code });
  }
  // The acknowledgement may still be in transit, or the agent may already have newer changes of other networks.
  const agrees = status.digest === digest;
  const ok = agrees || acked >= revision;
  const facts = { host, programmed: status.programmed, acked, wanted: revision, agrees };
  const detail = ok
    ? `Host ${host} has programmed all changes up to revision ${revision}`
    : `Host ${host} has not programmed revision ${revision} yet`;
  return step('programmed', ok, detail, facts);
}

/** Whether the endpoint has a port on the bridge of its host. Skipped for endpoints without a sandbox, which have no interface. */
function pluggedSteps(network: NetworkEntry, { endpoint, status }: End): Step[] {
  const { id, name, host, mac, sandbox } = endpoint;
  if ('unreachable' in status) return [];
  const { rows = [], faults = [] } = status;
  const fault = faults.find(({ endpointId }) => endpointId === id);
  if (fault !== undefined) {
    const detail = `The interface of ${name} on ${host} is not set up correctly: ${fault.message}`;
    return [step('plugged', false, detail, { host, endpointId: id, code: fault.code })];
  }
  if (sandbox === undefined) return [];
  const found = rows.find(
    (row) => row.networkId === network.id && row.kind === 'fdb' && row.key === mac,
  );
  const isPlugged = found !== undefined && isPluggedRow(found.value);
  const facts = { host, endpointId: endpoint.id, netns: sandbox.netns, fdb: found?.value ?? null };
  if (isPlugged)
    return [step('plugged', true, `The interface of ${name} exists on ${host}`, facts)];
  // An answer contains only the first rows, so the row may exist.
  if (found === undefined && rows.length >= maxStatusRows) return [];
  const detail = `The interface of ${name} is missing on ${host}: check that ${sandbox.netns} exists`;
  return [step('plugged', false, detail, facts)];
}

/** Only if the filter has dropped frames. They may be old, or of another endpoint, so the step does not fail. */
function filterSteps({ name }: NetworkEntry, { endpoint: { host }, status }: End): Step[] {
  const frames = 'unreachable' in status ? 0 : (status.dropped?.networks[name] ?? 0);
  if (frames === 0) return [];
  const detail = `Host ${host} has dropped frames (${frames}) that endpoints sent from other addresses than their own; ${spoofingRemedy}`;
  return [step('filter', true, detail, { host, frames })];
}

function rowSteps(network: NetworkEntry, from: End, to: End): Step[] {
  if (from.endpoint.host === to.endpoint.host) {
    const detail = 'Both endpoints are on the same host, connected by its bridge';
    return [step('rows', true, detail, { host: from.endpoint.host })];
  }
  return [rowStep(network, from, to), rowStep(network, to, from)];
}

/** Endpoints on the same host need no probe, since no traffic leaves the host. */
function probeSteps(network: NetworkEntry, from: End, to: End): Step[] {
  if (from.endpoint.host === to.endpoint.host) return [];
  return [probeStep(network, from, to), probeStep(network, to, from)];
}

/** Entries on the host of `at` for `target`. */
function rowStep(network: NetworkEntry, at: End, target: End): Step {
  const { host } = at.endpoint;
  if ('unreachable' in at.status) {
    const detail = `The forwarding entries of ${host} are unknown: its agent does not answer`;
    return unknownStep('rows', detail, { host });
  }
  const rows = (at.status.rows ?? []).filter(({ networkId }) => networkId === network.id);
  if (rows.length >= maxStatusRows) {
    const detail = `The forwarding entries of ${host} are unknown: its agent has sent only the first ${maxStatusRows}`;
    return unknownStep('rows', detail, { host });
  }
  const { mac, name } = target.endpoint;
  const fdb = rows.find((row) => row.kind === 'fdb' && row.key === mac);
  const neighbors = usedAddressesOf(target.endpoint)
    .map(withoutPrefix)
    .map((address) => ({
      address,
      mac: rows.find((row) => row.kind === 'neighbor' && row.key === address)?.value ?? null,
    }));
  const facts = { host, to: name, mac, fdb: fdb?.value ?? null, neighbors };
  if (fdb === undefined) {
    return step('rows', false, `Host ${host} has no forwarding entry for ${mac} of ${name}`, facts);
  }
  const wrong = neighbors.find((neighbor) => neighbor.mac !== mac);
  if (wrong !== undefined) {
    const found = wrong.mac === null ? 'no neighbor entry' : `a neighbor entry with ${wrong.mac}`;
    return step('rows', false, `Host ${host} has ${found} for ${wrong.address}`, facts);
  }
  const detail = `Host ${host} has the forwarding and neighbor entries for ${name}`;
  return step('rows', true, detail, facts);
}

/** The keys of all rows that the steps between these endpoints read. */
export function rowKeysOf(endpoints: readonly End['endpoint'][]): string[] {
  return endpoints.flatMap(({ mac, addresses }) => [mac, ...addresses.map(withoutPrefix)]);
}
