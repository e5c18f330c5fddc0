// Holds the calls of runtimes at a known point, so that a test can kill a process exactly there.

import { once } from 'node:events';
import { readdirSync, readFileSync, renameSync } from 'node:fs';
import { createConnection, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Stack } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';

const limitMs = 60_000;

type Verb = 'attach-own' | 'report-use';

/** Starts the calls of `count` containers. */
export interface Calls<T> {
  readonly count: number;
  readonly start: () => Promise<T>;
}

export class InterruptedCalls {
  readonly #folder: string;

  constructor(
    private readonly stack: Stack,
    private readonly host: string,
  ) {
    this.#folder = identityDir(stack.cluster.record.dataDir, host);
  }

  killBeforeCommit<T>(verb: Verb, calls: Calls<T>): Promise<T> {
    return this.beforeCommit(
      verb,
      calls,
      () => this.#agent('kill'),
      () => this.#agent('start'),
    );
  }

  /** Calls `interrupt` when the agent has asked the registry for all containers, and nothing is committed yet. */
  async beforeCommit<T>(
    verb: Verb,
    { count, start }: Calls<T>,
    interrupt: () => Promise<unknown>,
    recover?: () => Promise<unknown>,
  ): Promise<T> {
    const { nats, cluster } = this.stack;
    const asked = new Set<string>();
    const requests = nats.subscribe(`skein.v1.registry.${this.host}.${verb}`, {
      callback: (_error, message) =>
        void asked.add(message.json<{ endpointId: string }>().endpointId),
    });
    await nats.flush();
    await cluster.control.call('signal', { process: 'ipam', signal: 'SIGSTOP' });
    const done = start();
    try {
      await eventually(() => asked.size >= count, limitMs);
      await interrupt();
    } finally {
      requests.unsubscribe();
      await cluster.control.call('signal', { process: 'ipam', signal: 'SIGCONT' });
    }
    await recover?.();
    return done;
  }

  /** Kills the host's Docker engine, and the parent of each script that waits for this host's agent. */
  async killRuntimes({ withScripts }: { readonly withScripts: boolean }): Promise<void> {
    const { control } = this.stack.cluster;
    const script = `for pid in $(find /proc/[0-9]*/fd/4 -lname "$0/cni/*.alive" | cut -d / -f 3); do
      kill -KILL $(sed -n 's/^PPid://p' /proc/$pid/status) ${withScripts ? '$pid' : ''} && echo $pid
    done`;
    const argv = ['sh', '-c', script, this.#folder];
    const { stdout, stderr } = await control.call('run', { netns: `host-${this.host}`, argv });
    if (stdout === '') throw new Error(`No script waits for the agent: ${stderr}`);
    await control.call('kill', { process: `engine-${this.host}` });
  }

  /** Kills the agent when the plugin's scripts have made their calls. For calls that change nothing. */
  async killWhileScriptsWait<T>({ count, start }: Calls<T>): Promise<T> {
    const process = `agent-${this.host}`;
    await this.stack.cluster.control.call('signal', { process, signal: 'SIGSTOP' });
    const done = start();
    await eventually(() => this.#scriptCalls().length >= count, limitMs);
    await this.#restartAgent();
    return done;
  }

  /** Kills the agent when the calls of the plugin's script have taken effect. It has not found the pipes for their answers. */
  async killBeforeScriptAnswers<T>(
    { count, start }: Calls<T>,
    hasEffect: () => Promise<boolean>,
  ): Promise<T> {
    const folder = join(this.#folder, 'cni');
    await this.#agent('kill');
    const done = start();
    await eventually(() => this.#scriptCalls().length >= count, limitMs);
    const pipes = this.#scriptCalls().map((file) => join(folder, file.replace(/call$/, 'answer')));
    for (const pipe of pipes) renameSync(pipe, `${pipe}.hidden`);
    await this.#agent('start');
    await eventually(hasEffect, limitMs);
    await this.#agent('kill');
    for (const pipe of pipes) renameSync(`${pipe}.hidden`, pipe);
    await this.#agent('start');
    return done;
  }

  /** For each of Docker's methods in turn, drops the agent's answers and then kills it. `meanwhile` runs before the calls are repeated. */
  async killBeforeEngineAnswers<T>(
    methods: readonly string[],
    { count, start }: Calls<T>,
    meanwhile?: () => Promise<unknown>,
  ): Promise<T> {
    const socket = join(this.#folder, 'plugin.sock');
    let done: Promise<T> | undefined;
    let previous: AnswerTap | undefined;
    await this.#signalProxy('STOP');
    // Ends the connections that the proxy already has.
    await this.#restartAgent();
    for (const method of methods) {
      const tap = await tapAnswers(socket, method);
      previous?.close();
      previous = tap;
      await this.#signalProxy('CONT');
      done ??= start();
      const dropped = eventually(() => tap.dropped() >= count, limitMs);
      // If the calls fail first, their error says why.
      await Promise.race([dropped, done.then(() => dropped)]);
      await this.#signalProxy('STOP');
      await Promise.all([this.#restartAgent(), meanwhile?.()]);
    }
    previous?.close();
    await this.#signalProxy('CONT');
    return done ?? start();
  }

  /** The proxy must not connect to a new agent before its socket is tapped. Engines in Swarm mode make calls at any time. */
  async #signalProxy(signal: 'STOP' | 'CONT'): Promise<void> {
    const { control, record } = this.stack.cluster;
    const log = readFileSync(join(record.dataDir, 'logs', `agent-${this.host}.log`), 'utf8');
    // On a slow machine, the agent may have started more than one.
    const pids = log.match(/(?<="proxy":)\d+/g);
    if (pids === null) throw new Error(`The agent of ${this.host} has started no proxy`);
    const argv = ['sh', '-c', `kill -${signal} ${pids.join(' ')}`];
    await control.call('run', { netns: `host-${this.host}`, argv });
  }

  #scriptCalls(): string[] {
    return readdirSync(join(this.#folder, 'cni')).filter((file) => file.endsWith('.call'));
  }

  async #restartAgent(): Promise<void> {
    await this.#agent('kill');
    await this.#agent('start');
  }

  #agent(method: 'kill' | 'start'): Promise<unknown> {
    return this.stack.cluster.control.call(method, { process: `agent-${this.host}` });
  }
}

interface AnswerTap {
  dropped(): number;
  /** Only now does the proxy notice that the agent has ended. */
  close(): void;
}

/** Takes the place of the agent's socket until the agent restarts, and passes on everything but the answers to one method. */
async function tapAnswers(socket: string, method: string): Promise<AnswerTap> {
  const connections: Socket[] = [];
  const unanswered = new Set<Socket>();
  const server = createServer((proxy) => {
    const agent = createConnection(`${socket}.a`);
    connections.push(proxy, agent);
    for (const each of [proxy, agent]) each.on('error', () => undefined);
    let call = '';
    proxy.on('data', (chunk: Buffer) => {
      call += String(chunk);
      agent.write(chunk);
    });
    agent.on('data', (chunk: Buffer) => {
      // Swarm also requests the gateway's address, for the first task on a host.
      if (call.startsWith(`POST /${method} `) && !call.includes('com.docker.network.gateway')) {
        unanswered.add(proxy);
        return;
      }
      call = '';
      proxy.write(chunk);
    });
  });
  // A server deletes the path that it was given when it closes. By then, `socket` belongs to the next agent.
  await once(server.listen(`${socket}.t`), 'listening');
  renameSync(socket, `${socket}.a`);
  renameSync(`${socket}.t`, socket);
  return {
    dropped: () => unanswered.size,
    close: () => {
      server.close();
      for (const each of connections) each.destroy();
    },
  };
}
