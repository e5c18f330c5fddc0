// The resolver process, which answers the DNS queries of a host's containers. It keeps running when the agent that has started it ends, so
// names resolve while the agent is away (P4). The agent sends it the names over its socket, `/run/skein-resolver.sock`.
//
// To end it, stop the agent and delete that socket, or send SIGTERM. Within a second it removes its rules from containers, which then
// get their answers from Docker, and its address from the host. Without an agent it also ends when
// it has nothing left to serve, or when a newer process has taken over.

import { once } from 'node:events';
import { rmSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { moveFile } from '@skein/machine';
import type { ResolverStatus } from '@skein/names';
import { loadLibc } from '@skein/netlink';
import { NameService } from './name-service';
import type {
  ResolverChange,
  ResolverMessage,
  ResolverQuestion,
  ResolverSettings,
} from './resolver-protocol';

const checkEveryMs = 1_000;
/** Time for the agent that has started the process to connect. */
const connectLimitMs = 10_000;
/** Time to answer forwarded queries after another process has taken over. */
const drainMs = 5_000;

const [, , argument = ''] = process.argv;
const settings = JSON.parse(argument) as ResolverSettings;

class ResolverProcess {
  readonly #clients = new Set<Socket>();
  #inode = 0;
  #wasUsed = false;
  #wasLimited = false;
  #isEnding = false;

  constructor(private readonly names: NameService) {}

  async start(): Promise<void> {
    // Only root may connect. The socket is moved into place, since an earlier process would end if it found none.
    process.umask(0o077);
    const fresh = `${settings.socket}.${process.pid}`;
    rmSync(fresh, { force: true });
    await once(createServer((client) => this.#serve(client)).listen(fresh), 'listening');
    this.#inode = statSync(fresh).ino;
    moveFile(fresh, settings.socket, { isVolatile: true });
    this.names.openHost();
    process.on('SIGTERM', () => this.#end());
    setInterval(() => this.#check(), checkEveryMs);
  }

  tell(message: ResolverMessage): void {
    for (const client of this.#clients) client.write(`${JSON.stringify(message)}\n`);
  }

  #serve(client: Socket): void {
    const { version } = settings;
    const status: ResolverStatus = { pid: process.pid, version, ...this.names.status() };
    client.write(`${JSON.stringify(status)}\n`);
    this.#clients.add(client);
    // `readline` stops listening for errors when the client ends, but an answer may still fail.
    client.on('error', () => client.destroy());
    client.on('close', () => {
      this.#clients.delete(client);
      this.#check();
    });
    // A killed agent may leave half a line, which `readline` would deliver at the end.
    let isEnded = false;
    client.on('end', () => (isEnded = true));
    const lines = createInterface({ input: client }).on('error', () => client.destroy());
    lines.on('line', (line) => {
      if (isEnded || this.#isEnding) return;
      this.#wasUsed = true;
      const changes = JSON.parse(line) as ResolverChange[] | ResolverQuestion;
      if (!Array.isArray(changes)) return void this.#answer(client, changes);
      for (const change of changes) this.names.apply(change);
      if (changes.length > 0) return;
      client.write(`${JSON.stringify({ kind: 'applied' } satisfies ResolverMessage)}\n`);
    });
  }

  async #answer(client: Socket, { id, method, values }: ResolverQuestion): Promise<void> {
    const value: unknown = await Reflect.apply(this.names[method], this.names, values);
    client.write(`${JSON.stringify({ kind: 'answer', id, value } satisfies ResolverMessage)}\n`);
  }

  /** The list is repeated while it is not empty, so that a restarted agent gets it too. */
  #tellLimited(): void {
    const endpointIds = this.names.limited;
    if (endpointIds.length > 0 || this.#wasLimited) this.tell({ kind: 'limited', endpointIds });
    this.#wasLimited = endpointIds.length > 0;
  }

  #check(): void {
    if (this.#isEnding) return;
    const inode = inodeOfSocket();
    if (inode === undefined) this.#end();
    this.names.check();
    if (inode === this.#inode) this.names.openHost();
    this.#tellLimited();
    if (this.#clients.size > 0) return;
    const isAwaited = !this.#wasUsed && performance.now() < connectLimitMs;
    if (inode !== this.#inode) this.#retire();
    else if (this.names.isIdle && !isAwaited) this.#end();
  }

  #retire(): void {
    this.#isEnding = true;
    this.names.retire();
    setTimeout(() => process.exit(0), drainMs);
  }

  #end(): never {
    const inode = inodeOfSocket();
    if (inode === this.#inode) rmSync(settings.socket, { force: true });
    this.names.retire();
    // Otherwise the address and the rules belong to the next process.
    if (inode === this.#inode || inode === undefined) this.names.close();
    process.exit(0);
  }
}

function inodeOfSocket(): number | undefined {
  return statSync(settings.socket, { throwIfNoEntry: false })?.ino;
}

async function main(): Promise<void> {
  const names = new NameService({
    settings,
    libc: await loadLibc(),
    failed: (task, facts) => running.tell({ kind: 'failure', task, facts }),
  });
  const running: ResolverProcess = new ResolverProcess(names);
  await running.start();
}

void main();
