// Stands in for the connection to NATS, which the agent gets only after it has started.

import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';

export class LateMessenger implements Pick<Messenger, 'request' | 'connected'> {
  current: Messenger | undefined;

  /** `onDisplaced`: the registry has answered that another machine is this host. */
  constructor(private readonly onDisplaced: () => void) {}

  get connected(): boolean {
    return this.current?.connected === true;
  }

  readonly request: Messenger['request'] = (contract, body, options) =>
    this.current?.request(contract, body, options).catch((thrown: unknown) => {
      const { code, field } = SkeinError.from(thrown);
      const isCopy = code === 'host_conflict' && field === 'machine';
      if (isCopy || code === 'boot_replaced') this.onDisplaced();
      throw thrown;
    }) ?? Promise.reject(new SkeinError('unavailable', 'NATS does not answer'));
}
