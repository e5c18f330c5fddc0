// A whole cluster for a test file, with access to its gateway and NATS. It is either a separate cluster, or one that is shared by files
// whose tests leave it in order.

import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { demoPrefix, LocalCluster, type StartOptions } from '@skein/local-cluster';
import { connect, credsAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import { builtProgram, defaultHome as home, inherited } from './built-program';
import { CommandHost } from './command-host';
import { saveLogs } from './save-logs';

export interface Answer {
  readonly status: number;
  // Bodies have many types; each test casts.
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  readonly body: any;
  readonly headers: Headers;
}

/** On a busy machine the first sign-in may exceed the server's limit of two seconds; the next attempt is faster. */
const untilConnected = { waitOnFirstConnect: true, timeout: 5_000 };
/** Set by tools/test.mjs if one process runs several files with a shared cluster. The cluster ends with that process. */
const isSharing = process.env['SKEIN_SHARED_CLUSTER'] === '1';
/** The name contains the pid, so that processes don't share a cluster. */
const sharedName = `${demoPrefix}shared-${process.pid}`;

export class Stack {
  #commands: CommandHost | undefined;

  private constructor(
    readonly cluster: LocalCluster,
    readonly nats: NatsConnection,
    private readonly isShared: boolean,
  ) {}

  /** Starts a separate cluster, for tests that break, fill or reconfigure it. */
  static async start(options: Partial<StartOptions> = {}): Promise<Stack> {
    const path = process.env['PATH'] ?? '';
    return Stack.#of(await LocalCluster.startPassing({ home, path, ...options }), false);
  }

  /**
   * Returns a cluster with three managers, three hosts and no networks, which other files may have used before. A file that runs alone gets
   * a new cluster.
   */
  static async shared(): Promise<Stack> {
    if (!isSharing) return Stack.start({ logLevel: 'debug' });
    const found = await LocalCluster.find(home, sharedName);
    if (found !== null) {
      const stack = await Stack.#of(found, true);
      if (await stack.#isReset()) return stack;
      await stack.nats.close();
      await found.stop();
    }
    const path = process.env['PATH'] ?? '';
    const options = { home, path, name: sharedName, logLevel: 'debug' } as const;
    return Stack.#of(await LocalCluster.startPassing(options), true);
  }

  static async #of(cluster: LocalCluster, isShared: boolean): Promise<Stack> {
    const { natsUrl: servers, natsCreds } = cluster.record;
    const authenticator = credsAuthenticator(readFileSync(natsCreds));
    try {
      const nats = await connect({ servers, authenticator, ...untilConnected });
      return new Stack(cluster, nats, isShared);
    } catch (thrown) {
      // Otherwise the cluster would keep running, and that of the next file could not start.
      saveLogs(cluster.record.dataDir);
      await cluster.stop();
      throw thrown;
    }
  }

  /** With these settings, the command line uses this cluster. */
  get environment() {
    const { url, token } = this.cluster;
    return { ...inherited, SKEIN_HOME: home, SKEIN_URL: url, SKEIN_TOKEN: token };
  }

  get commands(): CommandHost {
    return (this.#commands ??= new CommandHost(builtProgram('cli'), tmpdir(), this.environment));
  }

  /** Runs a command, and returns all that it prints. */
  async skein(line: string): Promise<string> {
    const { stdout, stderr } = await this.commands.run(line.split(' '));
    return stdout + stderr;
  }

  /**
   * Runs a shell script beside the hosts, and returns its output. Throws if it fails or complains.
   */
  async sh(script: string): Promise<string> {
    const run = { world: true as const, argv: ['sh', '-ec', script], timeoutMs: 60_000 };
    const { code, stdout, stderr } = await this.cluster.control.call('run', run);
    if (code !== 0 || stderr !== '')
      throw new Error(`'${script}' ended with ${code}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /**
   * Attaches a new container, and returns its addresses. Throws unless all hosts have confirmed.
   */
  async attach(network: string, host: string, name: string): Promise<string[]> {
    const { netns } = await this.cluster.control.call('addContainer', { name });
    const path = `/v1/networks/${network}/endpoints?wait=20000`;
    const { body } = await this.call('POST', path, { host, name, sandbox: { netns } });
    if (body.behind?.length !== 0)
      throw new Error(`${name} is not attached: ${JSON.stringify(body)}`);
    return body.addresses.map((address: string) => address.split('/')[0]);
  }

  async stop(): Promise<void> {
    this.#commands?.stop();
    saveLogs(this.cluster.record.dataDir);
    await this.nats.close();
    if (this.isShared) this.cluster.control.close();
    else await this.cluster.stop();
  }

  /** Deletes the networks of earlier files. False if the cluster does not return to its initial state. */
  async #isReset(): Promise<boolean> {
    for (let attempts = 300; attempts > 0; attempts -= 1) {
      const { hosts } = (await this.call('GET', '/v1/hosts')).body;
      const { networks } = (await this.call('GET', '/v1/networks?limit=1000')).body;
      const isUp = hosts?.every(({ state }: { state: string }) => state === 'up') === true;
      if (isUp && networks?.length === 0) return true;
      for (const { id } of networks ?? []) await this.#deleteNetwork(id);
      await delay(100);
    }
    return false;
  }

  async #deleteNetwork(id: string): Promise<void> {
    const path = `/v1/networks/${id}`;
    const { endpoints } = (await this.call('GET', `${path}/endpoints?limit=1000`)).body;
    for (const endpoint of endpoints ?? [])
      await this.call('DELETE', `${path}/endpoints/${endpoint.id}`);
    await this.call('DELETE', path);
  }

  async raw(method: string, path: string, init: RequestInit = {}): Promise<Answer> {
    const response = await fetch(`${this.cluster.url}${path}`, { method, ...init });
    const text = await response.text();
    const isJson = (response.headers.get('content-type') ?? '').includes('json');
    const body: unknown = isJson && text !== '' ? JSON.parse(text) : text;
    return { status: response.status, body, headers: response.headers };
  }

  call(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Answer> {
    return this.raw(method, path, {
      headers: {
        authorization: `Bearer ${this.cluster.token}`,
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  }
}
