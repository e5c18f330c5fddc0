// Stands in for the connection to NATS, which the agent gets only after it has started.

import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';

export class LateMessenger implements Pick<Messenger, 'request' | 'connected'> {
  current: Messenger | undefined;

  get connected(): boolean {
    return this.current?.connected === true;
  }

  readonly request: Messenger['request'] = (contract, body, options) =>
    this.current?.request(contract, body, options) ??
    Promise.reject(new SkeinError('unavailable', 'NATS does not answer'));
}
