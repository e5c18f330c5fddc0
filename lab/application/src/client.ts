// The client that sends requests to the application all the time, and the outcomes of its requests.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { demand, soon } from './checks';
import { addressOf, internetAddress, type Hosts } from './hosts';

/** The only name that the internet's name server knows. */
export const outsideName = 'www.example.test';

export interface Requests {
  readonly sent: number;
  /** The number of failed requests by reason. */
  readonly failed: Readonly<Record<string, number>>;
}

/** Three seconds of requests, which is longer than nginx keeps an address. */
const steadyRequests = 60;

export class Client {
  /** In the order in which they were sent. Undefined until the request has ended. */
  readonly #outcomes: (string | undefined)[] = [];

  constructor(hosts: Hosts, home: string) {
    const program = join(home, 'lab/application/internet.mjs');
    const args = [internetAddress, outsideName, `http://${addressOf('h1')}/`];
    const { stdout } = hosts.startOutside([process.execPath, program, ...args]);
    createInterface(stdout).on('line', (line) => {
      const [, number, outcome] = /^(\d+) (.*)/.exec(line) ?? [];
      if (number === undefined) return;
      this.#outcomes[Number(number) - 1] = outcome === 'sent' ? undefined : outcome;
    });
  }

  get sent(): number {
    return this.#outcomes.length;
  }

  /** Waits for the requests from number `from` up to now. */
  async since(from: number): Promise<Requests> {
    const to = this.sent;
    const outcomes = (): (string | undefined)[] => this.#outcomes.slice(from, to);
    await soon(async () => demand(!outcomes().includes(undefined), 'the client hangs'));
    const failed: Record<string, number> = {};
    for (const reason of outcomes().map(String)) {
      if (reason !== 'ok') failed[reason] = (failed[reason] ?? 0) + 1;
    }
    return { sent: to - from, failed };
  }

  /** Waits until many new requests in a row have succeeded. */
  untilServed(): Promise<void> {
    const from = this.sent;
    return soon(async () => {
      const ended = this.#outcomes.slice(from).filter((outcome) => outcome !== undefined);
      const failure = ended.slice(-steadyRequests).findLast((outcome) => outcome !== 'ok');
      demand(failure === undefined, `the application does not serve: ${failure}`);
      demand(ended.length >= steadyRequests, 'the client sends no requests');
    });
  }
}
