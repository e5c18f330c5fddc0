// Simulates the use of a cluster during an upgrade: containers on different hosts ping each other, and clients attach, detach and write
// keys through REST. Clients repeat requests like the command line.

import { setTimeout as delay } from 'node:timers/promises';
import type { ControlClient } from '@skein/local-cluster';
import type { Json, RunningBuild } from '../compatibility/running-build';

export const hostIds = ['h1', 'h2', 'h3'];
const network = 'steady';
const busy = 'busy';
const attempts = 4;
const pauseMs = 300;
const pingIntervalS = 0.1;

interface Container {
  readonly host: string;
  readonly container: string;
  readonly addresses: readonly string[];
}

export interface PingCount {
  readonly pair: string;
  readonly sent: number;
  readonly lost: number;
}

export interface Report {
  readonly pings: readonly PingCount[];
  /** Number of successful requests. */
  readonly done: number;
  readonly repeated: number;
  /** Final errors of clients, with their number. */
  readonly failed: Readonly<Record<string, number>>;
  /** Acknowledged changes that are missing. */
  readonly lost: readonly string[];
}

export class Traffic {
  readonly #pings = new Map<string, Promise<{ stdout: string }>>();
  readonly #containers: Container[] = [];
  readonly #keys = new Map<string, string>();
  /** Whether each endpoint is attached, by name. Missing if the outcome is unknown. */
  readonly #endpoints = new Map<string, boolean>();
  readonly #staying: { readonly name: string; readonly run: number }[] = [];
  #clients: Promise<unknown>[] = [];
  #isOver = false;
  #run = 0;
  #done = 0;
  #repeated = 0;
  #failed: Record<string, number> = {};

  constructor(
    private readonly build: RunningBuild,
    private readonly control: ControlClient,
  ) {}

  /** Creates a container on each host that remains during all upgrades. */
  async prepare(): Promise<void> {
    const subnets = [{ cidr: '10.71.0.0/24' }, { cidr: 'fd71::/64' }];
    await this.#must('POST', '/v1/networks', { name: network, subnets });
    await this.#must('POST', '/v1/networks', { name: busy, subnets: [{ cidr: '10.72.0.0/20' }] });
    for (const host of hostIds) await this.attach(host, `on-${host}`, host);
  }

  /** Adds a permanent container that takes part in all later pings. */
  async attach(host: string, name: string, container: string): Promise<void> {
    const { netns } = await this.control.call('addContainer', { name: container });
    const body = { host, name, sandbox: { netns } };
    const path = `/v1/networks/${network}/endpoints?wait=9000`;
    const { addresses, behind } = await this.#must('POST', path, body);
    // A host that is behind may lose the first pings (P6).
    if (behind.length > 0) throw new Error(`${name} is not known to ${behind.join(', ')}`);
    const plain = addresses.map((text: string) => text.split('/')[0]);
    this.#containers.push({ host, container, addresses: plain });
  }

  start(): void {
    this.#run += 1;
    this.#isOver = false;
    [this.#done, this.#repeated, this.#failed] = [0, 0, {}];
    for (const from of this.#containers) {
      for (const to of this.#containers.filter(({ host }) => host !== from.host)) {
        for (const address of to.addresses) this.#ping(from.container, to.container, address);
      }
    }
    const clients = [0, 1, 2].map((id) => this.#attachAndDetach(`c${this.#run}-${id}`));
    this.#clients = [...clients, this.#write(`w${this.#run}`)];
  }

  async stop(): Promise<Report> {
    this.#isOver = true;
    await Promise.all(this.#clients);
    for (const tag of this.#pings.keys()) await this.control.call('interrupt', { tag });
    const pings: PingCount[] = [];
    for (const [pair, ended] of this.#pings) pings.push(counted(pair, (await ended).stdout));
    this.#pings.clear();
    const lost = await this.#lost();
    return { pings, done: this.#done, repeated: this.#repeated, failed: this.#failed, lost };
  }

  #ping(from: string, to: string, address: string): void {
    const tag = `${from} to ${to}, ${address}`;
    const argv = ['ping', '-n', '-i', String(pingIntervalS), '-W', '2', address];
    const ended = this.control.call('run', { container: from, argv, tag, timeoutMs: 600_000 });
    this.#pings.set(tag, ended);
  }

  async #attachAndDetach(client: string): Promise<void> {
    const path = `/v1/networks/${busy}/endpoints`;
    for (let at = 0; !this.#isOver; at += 1) {
      const name = `${client}-${at}`;
      const host = hostIds[at % hostIds.length];
      const attached = await this.#ask('POST', path, { host, name });
      if (attached !== null) this.#endpoints.set(name, true);
      await delay(50);
      // Every third endpoint stays until the next run.
      if (attached !== null && at % 3 === 0) this.#staying.push({ name, run: this.#run });
      else if (attached !== null) await this.#detach(name);
      const [earlier] = this.#staying;
      if (earlier === undefined || earlier.run === this.#run) continue;
      this.#staying.shift();
      await this.#detach(earlier.name);
    }
  }

  async #detach(name: string): Promise<void> {
    // The outcome is unknown until the request is answered.
    this.#endpoints.delete(name);
    const detached = await this.#ask('DELETE', `/v1/networks/${busy}/endpoints/${name}`);
    if (detached !== null) this.#endpoints.set(name, false);
  }

  async #write(client: string): Promise<void> {
    for (let at = 0; !this.#isOver; at += 1) {
      const [key, value] = [`upgrade/${client}/${at}`, String(Date.now())];
      const answer = await this.#ask('POST', '/v1/kv/txn', {
        success: [{ type: 'put', key, value }],
      });
      if (answer !== null) this.#keys.set(key, value);
      await delay(20);
    }
  }

  /** Repeats a POST with its idempotency key, but not a DELETE. Null if it failed. */
  async #ask(method: string, path: string, body?: object): Promise<Json | null> {
    const key = `${path}-${Math.random()}`;
    for (let attempt = 1; ; attempt += 1) {
      const { status, body: answer } = await this.build
        .rest(method, path, body, method === 'POST' ? { 'idempotency-key': key.slice(-60) } : {})
        .catch((thrown: Error) => ({ status: 0, body: { code: String(thrown.cause ?? thrown) } }));
      if (status >= 200 && status < 300) {
        this.#done += 1;
        return answer;
      }
      const isFinal = method !== 'POST' || (status >= 400 && status < 500 && status !== 429);
      if (isFinal || attempt >= attempts) {
        const what = `${method} ${status} ${answer.code}`;
        this.#failed[what] = (this.#failed[what] ?? 0) + 1;
        return null;
      }
      this.#repeated += 1;
      await delay(pauseMs * attempt);
    }
  }

  async #lost(): Promise<string[]> {
    const kvs = await this.#list('/v1/kv?prefix=upgrade/&limit=1000', 'kvs');
    const values = new Map<string, string>(kvs.map(({ key, value }: Json) => [key, value]));
    const lost = [...this.#keys].flatMap(([key, value]) =>
      values.get(key) === value ? [] : [`${key} is ${values.get(key)}, not ${value}`],
    );
    const names = new Map<string, string>();
    const holders = new Map<string, string>();
    const endpoints = await this.#list(`/v1/networks/${busy}/endpoints?limit=1000`, 'endpoints');
    for (const { name, id, addresses } of endpoints) {
      names.set(name, id);
      const other = holders.get(addresses[0]);
      if (other !== undefined) lost.push(`${addresses[0]} is held by ${name} and ${other}`);
      holders.set(addresses[0], name);
    }
    for (const [name, isAttached] of this.#endpoints) {
      if (names.has(name) !== isAttached)
        lost.push(`${name} is ${isAttached ? 'missing' : 'present'}`);
    }
    return lost;
  }

  /** Returns the items of all pages. The path must have a query. */
  async #list(path: string, field: string): Promise<Json[]> {
    let page = await this.#must('GET', path);
    const items: Json[] = [...page[field]];
    while (page.cursor !== undefined) {
      page = await this.#must('GET', `${path}&cursor=${encodeURIComponent(page.cursor)}`);
      items.push(...page[field]);
    }
    return items;
  }

  async #must(method: string, path: string, body?: object): Promise<Json> {
    const answer = await this.build.rest(method, path, body);
    if (answer.status < 300) return answer.body;
    throw new Error(`${method} ${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  }
}

/** Parses ping's last lines. A packet in transit when ping ended does not count as lost. */
function counted(pair: string, stdout: string): PingCount {
  const [, sent = '0', received = '0'] =
    /(\d+) packets transmitted, (\d+) received/.exec(stdout) ?? [];
  const missing = Number(sent) - Number(received);
  const last = [...stdout.matchAll(/icmp_seq=(\d+)/g)].at(-1)?.[1];
  const isOnItsWay = missing > 0 && Number(last) === Number(sent) - 1;
  return { pair, sent: Number(sent), lost: isOnItsWay ? missing - 1 : missing };
}
