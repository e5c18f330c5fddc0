// The problems of laptops and phones: their expiry, and the hosts through which they enter.

import { listed } from '@skein/basics';
import type { RequestContext } from '@skein/messaging';
import { timeText, inNetwork, ofNetwork, raise, rebootMs } from '@skein/problems';
import type { RaisedProblem } from '@skein/problems';
import { hasExpired } from '@skein/share';
import { devicesIn, type DeviceEntry } from '../devices/device-plan';
import type { Domain } from '../domain';
import { entryAddressOf } from '../hosts/moved-devices';
import type { EntryState, HostEntry, NetworkEntry } from '../state/entries';

/** Enough time to reach the device's user. */
const warnBeforeMs = 7 * 86_400_000;
/** A device with at most this life, such as that of a CI job, is meant to expire. */
const jobLifeMs = 86_400_000;

export function deviceProblems(
  state: EntryState,
  network: NetworkEntry,
  nowMs: number,
): RaisedProblem[] {
  const devices = devicesIn(state, network.id);
  const valid = devices.filter(({ device }) => !hasExpired(device, nowMs));
  return [...downHostProblems(state, network, valid), ...expiryProblems(network, devices, nowMs)];
}

function downHostProblems(
  state: EntryState,
  network: NetworkEntry,
  devices: readonly DeviceEntry[],
): RaisedProblem[] {
  return [...Map.groupBy(devices, ({ host }) => host)].flatMap(([id, own]) => {
    const host = state.host(id);
    if (host?.state !== 'down') return [];
    const values = { names: listed(own.map(({ name }) => name).sort()), host: host.name };
    const facts = { hosts: [id], ...(host.isDraining && { patienceMs: rebootMs }) };
    return raise('device_host_down', ofNetwork(network.name), values, facts);
  });
}

function expiryProblems(
  network: NetworkEntry,
  devices: readonly DeviceEntry[],
  nowMs: number,
): RaisedProblem[] {
  const endOf = ({ device }: DeviceEntry): number => device.expiresAt ?? Infinity;
  // A device that can still be renewed in time matters more than one that has expired.
  return devices
    .filter((entry) => endOf(entry) - nowMs <= warnBeforeMs)
    .filter((entry) => endOf(entry) - entry.created.at > jobLifeMs)
    .sort((a, b) => Number(endOf(a) <= nowMs) - Number(endOf(b) <= nowMs) || endOf(a) - endOf(b))
    .map((entry) => {
      const verb = endOf(entry) <= nowMs ? 'has expired' : 'expires';
      const values = { verb, end: timeText(endOf(entry)), key: entry.device.publicKey };
      return raise('device_expires', inNetwork(network.name, 'device', entry.name), values);
    });
}

/** Also takes the devices that have connected again out of their host's record. */
export async function movedDeviceProblems(
  domain: Domain,
  context: RequestContext,
): Promise<RaisedProblem[]> {
  const moved = domain.view.state.hosts().filter(({ movedDevices }) => movedDevices !== undefined);
  return (await Promise.all(moved.map((host) => ofMovedHost(domain, host, context)))).flat();
}

async function ofMovedHost(
  { view, deviceViews, registry }: Domain,
  host: HostEntry,
  context: RequestContext,
): Promise<RaisedProblem[]> {
  const { at = 0, ids = [] } = host.movedDevices ?? {};
  const entries = ids.flatMap((id) => view.state.endpoint(id) ?? []) as DeviceEntry[];
  const waiting = (await deviceViews.viewsOf(entries)).filter(
    ({ state, lastHandshakeAt = 0 }) => state !== 'expired' && lastHandshakeAt < at,
  );
  if (waiting.length < ids.length) {
    const left = waiting.length > 0 && { movedDevices: { at, ids: waiting.map(({ id }) => id) } };
    const changing = registry.change(host.id, context, (record) => {
      const { movedDevices, ...rest } = record;
      return movedDevices?.at === at ? { ...rest, ...left } : record;
    });
    // The next round tries again.
    await changing.catch(() => undefined);
  }
  return waiting.map(({ network, name, port }) => {
    const values = { host: host.name, address: entryAddressOf(host), port };
    const facts = { hosts: [host.id] };
    return raise('device_host_moved', inNetwork(network, 'device', name), values, facts);
  });
}
