// Removes an expired device when something needs its address, its name, its key or its place. Until
// then it stays, so that its owner can extend it without a new file.

import { Mutex, type Time } from '@skein/basics';
import { keys, SkeinError } from '@skein/contracts';
import { Deadline, type RequestContext } from '@skein/messaging';
import { hasExpired } from '@skein/share';
import type { Detachments } from '../endpoints/detachments';
import type { FreshView } from '../state/fresh-view';
import { devicesIn, type DeviceEntry } from './device-plan';

export interface ExpiredDevicesOptions {
  readonly view: FreshView;
  readonly detach: Detachments['delete'];
  readonly time: Pick<Time, 'wallMs' | 'monotonicMs'>;
}

const removalTimeoutMs = 4_000;

export class ExpiredDevices {
  /** Simultaneous requests must not count on the same device. */
  readonly #mutex = new Mutex();

  constructor(private readonly options: ExpiredDevicesOptions) {}

  /** Frees the address that this refusal lacks. Returns false if no expired device has one. */
  async freeAddress(networkId: string, { code, facts }: SkeinError): Promise<boolean> {
    if (code !== 'pool_exhausted' && code !== 'address_taken') return false;
    const { state } = this.options.view;
    // Invariant (P1): an address is free only when its host has confirmed the removal.
    const helps = ({ id, host }: DeviceEntry): boolean =>
      state.host(host)?.state === 'up' && (code === 'pool_exhausted' || id === facts['holder']);
    return (await this.removeOldest(networkId, helps)) !== undefined;
  }

  /** Returns the matching device that has expired first, which is then gone or renewed. */
  removeOldest(
    networkId: string,
    matches: (device: DeviceEntry) => boolean,
  ): Promise<DeviceEntry | undefined> {
    const { view, time } = this.options;
    return this.#mutex.pass(async () => {
      const [oldest] = devicesIn(view.state, networkId)
        .filter((entry) => hasExpired(entry.device, time.wallMs()) && matches(entry))
        .sort((one, other) => (one.device.expiresAt ?? 0) - (other.device.expiresAt ?? 0));
      if (oldest !== undefined) await this.#remove(oldest);
      return oldest;
    });
  }

  async #remove({ networkId, id, revision }: DeviceEntry): Promise<void> {
    const { view, detach, time } = this.options;
    const deadline = Deadline.after(removalTimeoutMs, () => time.monotonicMs());
    const context: RequestContext = { requestId: 'expired-device', subject: 'device', deadline };
    const request = { network: networkId, endpoint: id, ifRevisions: [revision], waitMs: 3_000 };
    try {
      await view.demandReached((await detach(request, context)).revision, deadline);
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      if (code !== 'precondition_failed' && code !== 'endpoint_not_found') throw thrown;
      await view.refresh(keys.endpoints(networkId), deadline);
    }
  }
}
