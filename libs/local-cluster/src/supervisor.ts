// The first process in a local cluster's namespaces: creates the network, starts the processes in order, restarts
// them after a crash and answers the control socket. When it exits, the kernel ends all other processes in the
// namespaces. So a cluster leaves nothing behind even after `kill -9`, when no clean-up code runs.

import { execFile, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pauseMs, SkeinError } from '@skein/errors';
import { replaceFile } from '@skein/machine';
import { thawContainers } from './cgroups';
import { ServiceProcess, startAll, type ProcessSpec } from './child-process';
import type { ControlHandlers, ParsedControlParams, RunResult } from './control-protocol';
import { serveControl } from './control-server';
import { enterCommand, resolverDir, type EnterPrograms } from './enter';
import {
  bootIdOf,
  etcdAddressOf,
  ownEtcd,
  type LocalLayout,
  managerProcess,
  maxManagers,
  natsPort,
  underlayAddress,
  withManager,
  withoutManager,
  withReboot,
} from './layout';
import { memberAddress, outsideMembers } from './etcd';
import { memoryOf } from './memory';
import { writeNatsFiles } from './nats-configuration';
import { netnsOfContainer, Network } from './network';
import { ensurePrivateFolder } from './private-files';
import { proxyTo } from './proxy';
import { cgroupParentOf, processList, registryDir, type ProcessListOptions } from './service-list';
import { StoreChange } from './store-change';
import { traceProxyPort } from './tracing';
import { traceProxySocket } from './outside-proxy';

export interface SupervisorConfig extends Omit<ProcessListOptions, 'natsServer' | 'etcd'> {
  readonly programs: EnterPrograms & { ip: string; natsServer: string; etcd?: string };
  /** Restart crashed processes. The demo does that itself. */
  readonly restart: boolean;
}

/** Pause before a crashed process is restarted, in milliseconds. It grows if the process keeps crashing. */
const restartPauses = { from: 50, to: 5_000 };
/** A process that ran this long has started successfully. */
const startedWellMs = 10_000;
const httpFd = 4;
const natsFd = 5;
const etcdFd = 6;

const isEngine = ({ spec }: ServiceProcess): boolean => spec.engine !== undefined;
const isManager = ({ spec }: ServiceProcess): boolean => /^(consensus|etcd)-/.test(spec.name);

export class Supervisor {
  readonly #network: Network;
  readonly #processes = new Map<string, ServiceProcess>();
  readonly #restarts = new Map<string, number>();
  /** Number of consecutive crashes, each soon after a start. */
  readonly #crashes = new Map<string, number>();
  readonly #runs = new Map<string, ChildProcess>();
  readonly #storeChange: StoreChange;
  #layout: LocalLayout;
  /** Absent until the cluster needs it. */
  #etcd: string | undefined;
  #stopping = false;

  constructor(
    private readonly config: SupervisorConfig,
    private readonly onShutdown: () => void,
  ) {
    this.#network = new Network(config.programs);
    this.#layout = config.layout;
    this.#etcd = config.programs.etcd;
    this.#storeChange = new StoreChange({
      dataDir: config.dataDir,
      processes: this.#processes,
      specsOf: (layout) => this.#specs(layout),
      supervise: (spec) => this.#supervise(spec),
      keepLayout: (layout) => this.#keepLayout(layout),
    });
    for (const spec of this.#specs()) this.#supervise(spec);
  }

  #specs(layout = this.#layout): readonly ProcessSpec[] {
    const { natsServer } = this.config.programs;
    return processList({ ...this.config, layout, natsServer, etcd: this.#etcd });
  }

  #supervise(spec: ProcessSpec): ServiceProcess {
    const process = new ServiceProcess(spec, {
      logDir: join(this.config.dataDir, 'logs'),
      nsenter: this.config.programs.nsenter,
      httpFd,
      onExit: (name) => this.#onExit(name),
    });
    this.#processes.set(spec.name, process);
    return process;
  }

  /** Uses the layout from now on, and at later starts. */
  #keepLayout(layout: LocalLayout): void {
    this.#layout = layout;
    replaceFile(join(this.config.dataDir, 'layout.json'), JSON.stringify(layout));
  }

  /** The first running manager answers clients of etcd, unless the cluster has moved to one. */
  #etcdAddress(): { readonly host: string; readonly port: number } {
    const { managers, store } = this.#layout;
    if (store === ownEtcd) return memberAddress(this.#layout, managers[0] ?? '');
    const isRunning = (id: string) => this.#processes.get(managerProcess(id))?.running === true;
    return etcdAddressOf(this.#layout, managers.find(isRunning) ?? managers[0] ?? '');
  }

  async #addManager(id: string): Promise<void> {
    const { dataDir } = this.config;
    const layout = withManager(this.#layout, id);
    if (layout.managers.length > maxManagers) {
      const message = `A local cluster can have at most ${maxManagers} managers`;
      throw new SkeinError('invalid_request', message);
    }
    // The folders of services are next to those of managers, so a manager can't use an existing name.
    if (layout !== this.#layout && existsSync(join(dataDir, id))) {
      throw new SkeinError('invalid_request', `Invalid manager name '${id}'`, { field: 'id' });
    }
    ensurePrivateFolder(join(dataDir, id));
    this.#keepLayout(layout);
    const name = managerProcess(id);
    const spec = this.#specs().find((each) => each.name === name);
    await startAll([this.#processes.get(name) ?? this.#supervise(spec as ProcessSpec)]);
  }

  async #rebootHost(host: string): Promise<{ bootId: string }> {
    const name = `agent-${host}`;
    await this.#process(name).kill();
    await this.#network.removeOverlays(host);
    this.#keepLayout(withReboot(this.#layout, host));
    this.#supervise(this.#specs().find((each) => each.name === name) as ProcessSpec);
    return { bootId: bootIdOf(this.#layout, host) };
  }

  async #removeManager(id: string): Promise<boolean> {
    const name = managerProcess(id);
    const process = this.#processes.get(name);
    if (process === undefined) return false;
    await process.stop();
    this.#processes.delete(name);
    this.#keepLayout(withoutManager(this.#layout, id));
    rmSync(join(this.config.dataDir, id), { recursive: true, force: true });
    return true;
  }

  async start(progress: (step: string) => void): Promise<void> {
    const { layout, dataDir } = this.config;
    for (const id of layout.managers) ensurePrivateFolder(join(dataDir, id));
    for (let index = 0; index < (layout.replicas ?? 1); index += 1) {
      ensurePrivateFolder(registryDir(dataDir, index));
    }
    progress('underlay and hosts');
    await this.#network.prepare();
    const members = outsideMembers(layout, dataDir);
    await this.#network.addOutside(members);
    for (const { address, port, socket } of members) {
      proxyTo({ path: socket }).listen(port, address);
    }
    if (layout.tracing !== undefined) {
      proxyTo({ path: traceProxySocket(dataDir) }).listen(traceProxyPort, underlayAddress);
    }
    mkdirSync(resolverDir, { recursive: true });
    await writeNatsFiles(layout, dataDir, natsPort);
    this.#process('nats').start();
    // The managers load while the network is built, and elect their leader while the other services load.
    const [engines, others] = this.#enginesAndOthers();
    const first = others.filter(
      (process) => isManager(process) && process.spec.netns === undefined,
    );
    for (const process of first) process.start();
    await this.#network.build(layout);
    await serveControl(join(dataDir, 'control.sock'), this.#handlers());
    await portOpen(natsPort);
    // The user reaches NATS through a socket that was bound outside of the namespaces.
    proxyTo({ port: natsPort, host: '127.0.0.1' }).listen({ fd: natsFd });
    if (layout.etcdPort !== undefined) {
      proxyTo(() => this.#etcdAddress()).listen({ fd: etcdFd });
    }
    progress(`${layout.store === undefined ? 'managers, ' : ''}services and agents`);
    await Promise.all(first.map((process) => process.ready()));
    await startAll(others);
    if (engines.length === 0) return;
    // Agents must run first: an engine looks for its plugins when it starts, and waits long for a missing one.
    progress('Docker engines');
    await startAll(engines);
  }

  /** Stops in reverse order of dependency: services, then managers, then NATS. */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    const [engines, processes] = this.#enginesAndOthers();
    const [nats, ...others] = processes;
    const managers = others.filter(isManager);
    const services = others.filter((process) => !managers.includes(process));
    await Promise.all(engines.map((process) => process.kill()));
    thawContainers(cgroupParentOf(this.#layout));
    await Promise.all(services.map((process) => process.stop()));
    // etcd's leader would wait for seconds to hand over to a member that stops too. It has all that it answered on disk.
    const isOnEtcd = this.#layout.store === ownEtcd;
    await Promise.all(managers.map((process) => (isOnEtcd ? process.kill() : process.stop())));
    await nats?.stop();
  }

  #enginesAndOthers(): [ServiceProcess[], ServiceProcess[]] {
    const all = [...this.#processes.values()];
    return [all.filter(isEngine), all.filter((process) => !isEngine(process))];
  }

  #process(name: string): ServiceProcess {
    const found = this.#processes.get(name);
    if (found === undefined) {
      throw new SkeinError('invalid_request', `Process '${name}' not found`, {
        field: 'process',
        facts: { processes: [...this.#processes.keys()] },
      });
    }
    return found;
  }

  #onExit(name: string): void {
    const process = this.#processes.get(name);
    if (process === undefined || this.#stopping || !process.wanted || !this.config.restart) return;
    this.#restarts.set(name, (this.#restarts.get(name) ?? 0) + 1);
    const crashes = process.ranForMs > startedWellMs ? 1 : (this.#crashes.get(name) ?? 0) + 1;
    this.#crashes.set(name, crashes);
    const restart = (): void => {
      if (!this.#stopping && process.wanted) process.start();
    };
    setTimeout(restart, pauseMs(crashes, restartPauses));
  }

  #handlers(): ControlHandlers {
    return {
      status: async () => ({
        processes: [...this.#processes.values()].map((process) => ({
          name: process.spec.name,
          pid: process.pid,
          running: process.running,
          restarts: this.#restarts.get(process.spec.name) ?? 0,
          ...memoryOf(process.pid),
        })),
        containers: this.#netns()
          .filter((name) => name.startsWith('c-'))
          .map((name) => name.slice(2)),
      }),
      kill: ({ process }) => this.#process(process).kill(),
      stop: ({ process }) => this.#process(process).stop(),
      start: ({ process }) => startAll([this.#process(process)]),
      signal: async ({ process: name, signal }) => {
        const { programPid: pid } = this.#process(name);
        if (pid !== null) process.kill(pid, signal);
        return { pid };
      },
      rebootHost: ({ host }) => this.#rebootHost(host),
      addManager: ({ id }) => this.#addManager(id),
      removeManager: async ({ id }) => ({ removed: await this.#removeManager(id) }),
      openEtcd: async ({ program }) => {
        this.#etcd ??= program;
        const { clusterId } = this.#layout;
        const mayStart = program !== undefined;
        return { clusterId, members: await this.#storeChange.openEtcd(this.#layout, mayStart) };
      },
      changeStore: ({ store }) => this.#storeChange.change(this.#layout, store),
      addContainer: async ({ name }) => ({ netns: await this.#network.addContainer(name) }),
      removeContainer: async ({ name }) => {
        await this.#network.removeContainer(name);
        rmSync(join(resolverDir, name), { force: true });
      },
      setNameserver: async ({ container, address }) => {
        const text = `nameserver ${address}\noptions ndots:0 timeout:1 attempts:2\n`;
        // eslint-disable-next-line skein/one-file-writer -- running commands have mounted this file
        writeFileSync(join(resolverDir, container), text);
      },
      run: (params) => this.#run(params),
      interrupt: async ({ tag }) => void this.#runs.get(tag)?.kill('SIGINT'),
      netnsList: async () => ({ names: this.#netns() }),
      shutdown: async () => void setImmediate(this.onShutdown),
    };
  }

  #netns(): string[] {
    return readdirSync('/run/netns').sort();
  }

  #run(params: ParsedControlParams<'run'>): Promise<RunResult> {
    const { container, world, argv, tag, timeoutMs } = params;
    const netns = container === undefined ? params.netns : netnsOfContainer(container);
    if (netns === undefined && world === undefined)
      throw new SkeinError('invalid_request', 'container, netns or world is needed');
    const [command, ...args] =
      netns === undefined ? argv : enterCommand(this.config.programs, netns, container, argv);
    return new Promise((resolve) => {
      const limits = { timeout: timeoutMs, maxBuffer: 4 << 20 };
      const child = execFile(command as string, args, limits, (_error, stdout, stderr) => {
        if (tag !== undefined) this.#runs.delete(tag);
        resolve({ code: child.exitCode, signal: child.signalCode, stdout, stderr });
      });
      if (tag !== undefined) this.#runs.set(tag, child);
    });
  }
}

async function portOpen(port: number): Promise<void> {
  for (let attempt = 0; attempt < 6_000; attempt++) {
    const open = await new Promise<boolean>((resolve) => {
      const socket = createConnection({ port, host: '127.0.0.1' }, () => resolve(true));
      socket.once('error', () => resolve(false));
      socket.once('connect', () => socket.destroy());
    });
    if (open) return;
    await delay(10);
  }
  throw new SkeinError('unavailable', `nats-server did not open port ${port}`);
}
