// Stands in for the connection to NATS, which the agent gets only after it has started.

import type { Poster } from '@skein/agent';
import { programContract, SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';

export class LateMessenger implements Pick<Messenger, 'request' | 'connected'> {
  current: Messenger | undefined;

  constructor(private readonly mailbox: Poster) {}

  get connected(): boolean {
    return this.current?.connected === true;
  }

  readonly request: Messenger['request'] = (contract, body, options) =>
    this.current?.request(contract, body, options).catch((thrown: unknown) => {
      const { code, field } = SkeinError.from(thrown);
      const isCopy = code === 'host_conflict' && field === 'machine';
      if (isCopy || code === 'boot_replaced') this.#leave();
      throw thrown;
    }) ?? Promise.reject(new SkeinError('unavailable', 'NATS does not answer'));

  /** The registry has answered that another machine is this host. */
  #leave(): void {
    void this.current?.listService(programContract.service).stop();
    this.current = undefined;
    this.mailbox.post({ kind: 'displaced' });
  }
}
