// A client that sends HTTPS requests for one name to all hosts, until it is ended. https-client.mjs does the work.

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { demand, soon } from './checks';
import { addressOf, hostIds, type Hosts } from './hosts';

export interface HttpsReport {
  readonly ended: number;
  /** The number of failed requests by reason. */
  readonly failed: Readonly<Record<string, number>>;
  /** When each text was first answered, in milliseconds since 1970. */
  readonly firstAt: Readonly<Record<string, number>>;
}

export interface HttpsClientOptions {
  readonly home: string;
  readonly certificate: string;
  readonly name: string;
  /** Requests a second. */
  readonly rate: number;
}

export class HttpsClient {
  /** Requests a second. */
  readonly rate: number;
  readonly #input: Writable;
  readonly #lines: AsyncIterator<string>;

  constructor(hosts: Hosts, { home, certificate, name, rate }: HttpsClientOptions) {
    this.rate = rate;
    const program = join(home, 'lab/application/https-client.mjs');
    const args = [certificate, name, String(rate), ...hostIds.map(addressOf)];
    const { stdin, stdout } = hosts.startOutside([process.execPath, program, ...args]);
    this.#input = stdin.on('error', () => undefined);
    this.#lines = createInterface(stdout)[Symbol.asyncIterator]();
  }

  async report(): Promise<HttpsReport> {
    this.#input.write('\n');
    const line = await this.#lines.next();
    demand(line.done !== true, 'the HTTPS client has ended');
    return JSON.parse(line.value) as HttpsReport;
  }

  /** Resolves when this many further requests have ended. */
  async untilEnded(count: number): Promise<HttpsReport> {
    const { ended: before } = await this.report();
    return soon(async () => {
      const report = await this.report();
      demand(report.ended >= before + count, 'the HTTPS client gets no answers');
      return report;
    });
  }

  end(): void {
    this.#input.end();
  }
}
