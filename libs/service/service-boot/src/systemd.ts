// Tells systemd that a unit of `Type=notify` has started. Node has no Unix datagram sockets, and
// SELinux can forbid them to the program `systemd-notify`, so systemd's library sends the message.

import { getSystemErrorName } from 'node:util';
import type { ServiceLogger } from './logging';

/** Does nothing if systemd doesn't wait for it. */
export async function tellSystemd(logger: ServiceLogger): Promise<void> {
  if (process.env['NOTIFY_SOCKET'] === undefined) return;
  try {
    const { default: koffi } = await import('koffi');
    const notify = koffi.load('libsystemd.so.0').func('int sd_notify(int, const char *)');
    const result = notify(0, 'READY=1') as number;
    if (result < 0) throw new Error(getSystemErrorName(result));
  } catch (thrown) {
    logger.error({ err: thrown }, 'failed to notify systemd of the start');
  }
}
