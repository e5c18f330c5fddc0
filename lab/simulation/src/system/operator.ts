// An operator of hosts: drains a host for a while, removes one that is gone for good, admits a removed one again. Runs one command for each
// host at a time, and repeats it until it succeeds or the host does not exist.

import {
  drainHostContract,
  readmitHostContract,
  removeHostContract,
  SkeinError,
} from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import { elapsed } from '@skein/basics';
import type { Host } from './host';
import type { Place } from '../place';

export interface OperatorOptions {
  readonly place: Place;
  readonly messenger: Conversations;
  readonly said: (line: string) => void;
}

const asking = { retryUnavailable: true };
const againMs = 500;

export class Operator {
  /** The latest command for each host. */
  private readonly lastCommands = new Map<string, Promise<void>>();

  constructor(private readonly options: OperatorOptions) {}

  drain({ id }: Host, isDraining: boolean): Promise<void> {
    const { messenger } = this.options;
    const request = { host: id, isDraining };
    return this.insist(id, isDraining ? 'drain' : 'undrain', () =>
      messenger.request(drainHostContract, request, asking),
    );
  }

  /** Repeats the removal until it succeeds, or the host is back: a running host must not be removed. */
  remove({ id }: Host, isGone: () => boolean): Promise<void> {
    const { messenger } = this.options;
    const ask = () => messenger.request(removeHostContract, { host: id }, asking);
    return this.insist(id, 'remove', ask, isGone);
  }

  readmit({ id }: Host): Promise<void> {
    const { messenger } = this.options;
    return this.insist(id, 'readmit', () =>
      messenger.request(readmitHostContract, { host: id }, asking),
    );
  }

  private insist(
    host: string,
    what: string,
    ask: () => Promise<unknown>,
    isWanted = () => true,
  ): Promise<void> {
    const { place, said } = this.options;
    const command = async (): Promise<void> => {
      await this.lastCommands.get(host);
      for (let attempt = 1; isWanted(); attempt += 1) {
        const code = await ask().then(
          () => 'done',
          (thrown: unknown) => SkeinError.from(thrown).code,
        );
        said(`${what} ${host}, attempt ${attempt}: ${code}`);
        // The host was already removed, or has already come back.
        if (code === 'done' || code === 'host_not_found') return;
        await elapsed(place.time, againMs);
      }
    };
    const done = command();
    this.lastCommands.set(host, done);
    return done;
  }
}
