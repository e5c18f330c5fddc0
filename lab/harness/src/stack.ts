// A whole cluster in private namespaces, with access to its gateway, NATS and processes. It is
// either a separate cluster, or one that is shared by test files that leave it in order.

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError, type ErrorCode } from '@skein/errors';
import {
  demoPrefix,
  LocalCluster,
  memberProcess,
  type RunResult,
  type StartOptions,
  underlayAddress,
} from '@skein/local-cluster';
import { connect, credsAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import { builtProgram, defaultHome, inherited } from './built-program';
import { CommandHost } from './command-host';
import { HttpClient, unlessTaken } from './http-client';
import { Places } from './places';
import { type Answer, fetchAnswer, jsonRequest, Rest } from './rest';
import { saveLogs } from './save-logs';

type StackOptions = Partial<StartOptions> & typeof defaults;

const defaults = { home: defaultHome, path: inherited.PATH };
/** Temporary errors that a busy machine causes. */
const passing: ReadonlySet<ErrorCode> = new Set(['unknown_outcome', 'host_not_up']);
/**
 * On a busy machine the first sign-in may exceed the server's limit of two seconds; the next
 * attempt is faster.
 */
const untilConnected = { waitOnFirstConnect: true, timeout: 5_000 };

export class Stack {
  static #isSharing = false;
  static #shared: Stack | undefined;
  readonly rest: Rest;
  #commands: CommandHost | undefined;

  private constructor(
    readonly cluster: LocalCluster,
    readonly nats: NatsConnection,
    readonly places: Places,
    readonly options: StackOptions,
  ) {
    this.rest = new Rest(cluster.url, cluster.token, options.signal);
  }

  /** Starts a separate cluster, for tests that break, fill or reconfigure it. */
  static async start(given: Partial<StartOptions> = {}): Promise<Stack> {
    const options = { ...defaults, ...given };
    const cluster = await LocalCluster.start({
      // A random part lets this process start a cluster while a cancelled one is still stopping.
      name: `${demoPrefix}${randomBytes(2).toString('hex')}-${process.pid}`,
      hosts: 3,
      managers: 3,
      httpPort: 0,
      natsPort: 0,
      attached: true,
      ephemeral: true,
      restart: false,
      progress: () => undefined,
      ...options,
    });
    const { natsUrl: servers, natsCreds } = cluster.record;
    try {
      const places = new Places(cluster, options);
      const authenticator = credsAuthenticator(readFileSync(natsCreds));
      const nats = await connect({ servers, authenticator, ...untilConnected });
      return new Stack(cluster, nats, places, options);
    } catch (thrown) {
      // Otherwise the cluster would keep running, and that of the next file could not start.
      saveLogs(cluster.record.dataDir);
      await cluster.stop();
      throw thrown;
    }
  }

  /**
   * Returns a cluster with three managers, three hosts and no networks. In a batch, earlier files
   * may have used it. A file that runs by itself gets a new cluster.
   */
  static async shared(): Promise<Stack> {
    const used = Stack.#shared;
    if (used !== undefined && (await used.#isReset().catch(() => false))) return used;
    await Stack.#stopShared();
    const stack = await Stack.start({ logLevel: 'debug' });
    if (Stack.#isSharing) Stack.#shared = stack;
    return stack;
  }

  /** For a batch of test files: the shared cluster runs until the returned function is called. */
  static beginSharing(): () => Promise<void> {
    Stack.#isSharing = true;
    return () => Stack.#stopShared();
  }

  static async #stopShared(): Promise<void> {
    const used = Stack.#shared;
    Stack.#shared = undefined;
    await used?.stop();
  }

  get dataDir(): string {
    return this.cluster.record.dataDir;
  }

  /** The process of a manager, or of the member of etcd in its place. */
  memberProcess(id: string): string {
    return memberProcess(this.options, id);
  }

  kill(process: string): Promise<unknown> {
    return this.cluster.control.call('kill', { process });
  }

  start(process: string): Promise<unknown> {
    return this.cluster.control.call('start', { process });
  }

  signal(process: string, signal: 'SIGSTOP' | 'SIGCONT'): Promise<unknown> {
    return this.cluster.control.call('signal', { process, signal });
  }

  /** Runs a program in the cluster's own network namespace, or in another one. */
  run(argv: string[], netns?: string): Promise<RunResult> {
    const place = netns === undefined ? { world: true as const } : { netns };
    return this.cluster.control.call('run', { ...place, argv });
  }

  /** Like `run`, but returns the output, and throws if the program fails. */
  async output(argv: string[], netns?: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(argv, netns);
    if (code !== 0) throw new Error(`${argv.slice(0, 3).join(' ')}: ${stderr.trim() || code}`);
    return stdout;
  }

  /** With these settings, the command line uses this cluster. */
  get environment() {
    const { url, token } = this.cluster;
    return { ...inherited, SKEIN_HOME: this.options.home, SKEIN_URL: url, SKEIN_TOKEN: token };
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

  /** Makes `web-sites.mjs` the name server of all hosts. It ends with the cluster. */
  async serveWebSites(): Promise<void> {
    const script = `cd "$0"; "$1" "$2" ${underlayAddress} >sites.log 2>&1 &
      until [ -s sites.log ]; do sleep 0.05; done; grep listening sites.log
      echo nameserver ${underlayAddress} >resolv.conf; mount --bind resolv.conf /etc/resolv.conf`;
    const program = `${this.options.home}/lab/application/web-sites.mjs`;
    await this.output(['sh', '-ec', script, this.dataDir, process.execPath, program]);
  }

  async stop(): Promise<void> {
    if (this === Stack.#shared) return;
    this.#commands?.stop();
    saveLogs(this.dataDir);
    await this.nats.close();
    await this.cluster.stop();
  }

  /**
   * Deletes the networks of earlier files. False if the cluster does not return to its initial
   * state.
   */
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

  raw(method: string, path: string, init: RequestInit = {}): Promise<Answer> {
    return fetchAnswer(this.cluster.url + path, { method, ...init });
  }

  call(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Answer> {
    return this.raw(method, path, jsonRequest(this.cluster.token, body, headers));
  }

  connections(count: number): Promise<HttpClient[]> {
    const { url, token } = this.cluster;
    return Promise.all(Array.from({ length: count }, () => HttpClient.open(url, token)));
  }

  /** Sends one request on a new connection; throws the error of a failed one. */
  ask(method: string, path: string, body?: unknown): Promise<unknown> {
    return HttpClient.ask(this.cluster, method, path, body);
  }

  /**
   * Repeats the request while services are unavailable or its outcome is unknown. The request must
   * be safe to repeat.
   */
  async askUntilDone(method: string, path: string, body?: unknown): Promise<unknown> {
    for (;;) {
      try {
        return await this.ask(method, path, body);
      } catch (thrown) {
        const { code, retryable } = SkeinError.from(thrown);
        if (!retryable && !passing.has(code) && thrown instanceof SkeinError) throw thrown;
        await delay(50);
      }
    }
  }

  async createNetwork(spec: object): Promise<void> {
    await this.askUntilDone('POST', '/v1/networks', spec).catch(unlessTaken('network_name_taken'));
  }
}
