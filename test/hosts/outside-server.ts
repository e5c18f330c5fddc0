// A web server outside of booted hosts, which logs its clients' addresses and answers with them.

import { createInterface } from 'node:readline';
import { expect } from '@jest/globals';
import { soon, type BootedHosts } from './booted-hosts';

interface Request {
  readonly atMs: number;
  readonly address: string;
  /** The name of the container. */
  readonly client: string;
}

export class OutsideServer {
  readonly requests: Request[] = [];

  constructor({ hosts }: BootedHosts) {
    const server = `http.createServer(({ socket, url }, reply) => {
      console.log(socket.remoteAddress, url.slice(1)); reply.end(socket.remoteAddress);
    }).listen(80, '0.0.0.0')`;
    const { stdout } = hosts.startOutside([process.execPath, '--eval', server]);
    createInterface(stdout).on('line', (line) => {
      const [address = '', client = ''] = line.split(' ');
      this.requests.push({ atMs: performance.now(), address, client });
    });
  }

  get addresses(): string[] {
    return [...new Set(this.requests.map(({ address }) => address))].sort();
  }

  /** Waits for a new request of the client from this address. */
  async sees(client: string, address: string): Promise<void> {
    const { length } = this.requests;
    await soon(async () =>
      expect(this.requests.slice(length).slice(-20)).toContainEqual(
        expect.objectContaining({ client, address }),
      ),
    );
  }

  /** Prints the longest time without a request of the client. */
  async timing(title: string, client: string, work: () => Promise<void>): Promise<void> {
    const startMs = performance.now();
    await work();
    const own = this.requests.filter((seen) => seen.client === client && seen.atMs > startMs);
    const gaps = own.map(({ atMs }, at) => atMs - (own[at - 1]?.atMs ?? startMs));
    process.stderr.write(
      `${title}: ${client} paused ${(Math.max(...gaps) / 1_000).toFixed(1)} s\n`,
    );
  }
}
