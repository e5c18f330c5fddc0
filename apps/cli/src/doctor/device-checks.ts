// The check of `skein doctor` for devices that expire soon, or have expired.

import { counted, time } from '@skein/cli-output';
import type { DeviceView } from '@skein/contracts';
import type { Api } from '../client/api';
import { finding, type Finding } from './finding';

/** Enough time to reach the device's user. */
const warnBeforeMs = 7 * 86_400_000;
const maxNamed = 5;

/** The other checks report a registry that does not answer, and an older one has no devices. */
export async function checkDevices(api: Api): Promise<Finding[]> {
  return deviceFindings(await api.list('/v1/devices', 'devices').catch(() => []), Date.now());
}

export function deviceFindings(devices: readonly DeviceView[], nowMs: number): Finding[] {
  const endOf = ({ expiresAt = Infinity }: DeviceView): number => expiresAt;
  // A device that can still be renewed in time matters more than one that has expired.
  const due = devices
    .filter((device) => endOf(device) - nowMs <= warnBeforeMs)
    .sort((a, b) => Number(endOf(a) <= nowMs) - Number(endOf(b) <= nowMs) || endOf(a) - endOf(b));
  const named = due.slice(0, maxNamed).map((device) => {
    const { network, name, publicKey } = device;
    const when = `${endOf(device) <= nowMs ? 'has expired' : 'expires'} at ${time(endOf(device))}`;
    const renew = `skein device add ${network} ${name} --public-key ${publicKey} --ttl 90d`;
    const detail = `${when}. To renew it, run \`${renew}\`. To end it, run \`skein device remove ${network} ${name}\``;
    return finding(`device ${name} of ${network}`, 'warning', detail);
  });
  if (due.length <= maxNamed) return named;
  const more = `${counted(due.length - maxNamed, 'more device')} within a week of expiry, or past it: see \`skein device list\``;
  return [...named, finding('devices', 'warning', more)];
}
