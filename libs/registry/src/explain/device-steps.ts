// The steps of a path that concern devices and DNS records.

import type { DeviceView } from '@skein/contracts';
import { followRecord, recordFor, shortNameIn } from '@skein/share';
import type { DeviceEntry } from '../devices/device-plan';
import type { DeviceViews } from '../devices/device-views';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { step, unknownStep, type Step } from './step';

/** Returns a step for each of the endpoints that is a device. */
export async function deviceSteps(
  views: DeviceViews,
  ends: readonly EndpointEntry[],
): Promise<Step[]> {
  const devices = ends.filter((endpoint): endpoint is DeviceEntry => endpoint.device !== undefined);
  return (await views.viewsOf(devices)).map(deviceStep);
}

function deviceStep({ name, host, port, state, lastHandshakeAt }: DeviceView): Step {
  const details: Record<DeviceView['state'], string> = {
    connected: `is connected to ${host}`,
    idle: `has had no handshake with ${host} for three minutes: bring its tunnel up, and check that it reaches ${port}/udp there`,
    expired: 'has expired',
    failed: `cannot enter, because ${host} has failed to program it`,
    unknown: `may not be connected: its host ${host} does not answer`,
  };
  const [detail, facts] = [`Device ${name} ${details[state]}`, { host, state, lastHandshakeAt }];
  if (state === 'unknown') return unknownStep('device', detail, facts);
  return step('device', state === 'connected', detail, facts);
}

export function onlyInside({ name }: NetworkEntry, target: string): Step {
  const detail = `A device reaches only network ${name}, and ${target} is outside`;
  return step('route', false, detail, {});
}

/** Returns what a name leads to, if it is that of a record. Otherwise returns the name itself. */
export function followedTarget(
  view: FreshView,
  { id, name: network }: NetworkEntry,
  given: string,
): { readonly to: string; readonly steps: Step[] } {
  const records = view.state.recordsOf(id);
  const isTaken = (text: string): boolean => {
    const short = shortNameIn(network, text);
    return view.endpoint(id, short) !== undefined || view.state.servicesOf(id).has(short);
  };
  const name = given.toLowerCase().replace(/\.$/, '');
  const first = isTaken(name) ? undefined : recordFor(records, network, name);
  const [target] = (first && followRecord(records, network, first, isTaken).targets) || [];
  if (target === undefined) return { to: given, steps: [] };
  const detail = `The record ${first} leads to ${target}`;
  return { to: shortNameIn(network, target), steps: [step('record', true, detail, { target })] };
}
