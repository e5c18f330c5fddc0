// Tells systemd that a unit of `Type=notify` has started. This needs a Unix datagram socket, which Node doesn't
// support, so `systemd-notify` sends the message.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { ServiceLogger } from './logging';

/** Does nothing if systemd doesn't wait for it. */
export async function tellSystemd(logger: ServiceLogger): Promise<void> {
  if (process.env['NOTIFY_SOCKET'] === undefined) return;
  try {
    await promisify(execFile)('systemd-notify', ['--ready']);
  } catch (thrown) {
    logger.error({ err: thrown }, 'failed to notify systemd of the start');
  }
}
