// Creates the cluster's namespaces with their first process, the supervisor, and records both pids at once. A failed
// or cancelled start leaves no process.

import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';
import { readOwnFile, replaceFile } from '@skein/machine';
import { outsideMembers } from './etcd';
import { Watchdog } from './watchdog';
import { ownEtcd, type LocalLayout } from './layout';
import type { ListeningSocket } from './listening-socket';
import { credentialsFile } from './nats-configuration';
import { fileMode } from './private-files';
import { findProgram, libraryPath, searchPath } from './programs';
import * as records from './run-record';
import { collectorOf } from './tracing';
import { proxyCommand, traceProxySocket } from './outside-proxy';

export interface LaunchOptions {
  /** Folder of the clone or package, which contains dist/. */
  readonly home: string;
  /** Folder of this cluster's data in `runsDir`. */
  readonly name: string;
  readonly path: string;
  /** The cluster stops when its starter exits, and its data is deleted. */
  readonly attached: boolean;
  readonly ephemeral: boolean;
  readonly restart: boolean;
  /** Folder for CPU profiles of the processes. */
  readonly profileDir?: string;
  readonly progress: (step: string) => void;
  /** Cancels the start: it rejects with the signal's reason and leaves nothing running. */
  readonly signal?: AbortSignal;
}

/** Bound outside the cluster's namespaces. */
export interface LocalSockets {
  readonly http: ListeningSocket;
  readonly nats: ListeningSocket;
  /** Absent: the etcd API is off. */
  readonly etcd?: ListeningSocket | undefined;
}

export interface Launched {
  readonly child: ChildProcess;
  readonly record: records.RunRecord;
}

/** This limit only ends a start that hangs, so it allows for a very busy machine. */
const startTimeoutMs = 300_000;

/** Flags for `unshare`. Without root, the cluster runs in a user namespace in which the user is root. */
export function unshareFlags(userNamespace: boolean): string[] {
  const own = userNamespace ? ['--user', '--map-root-user'] : [];
  const namespaces = ['--pid', '--fork', '--mount-proc', '--mount', '--net', '--ipc'];
  return [...own, ...namespaces, '--kill-child=KILL'];
}

export async function launch(
  dataDir: string,
  layout: LocalLayout,
  { http, nats, etcd }: LocalSockets,
  options: LaunchOptions,
): Promise<Launched> {
  const userNamespace = process.getuid?.() !== 0;
  const sockets = [http, nats, etcd].flatMap((socket) => socket?.fd ?? []);
  const child = spawnSupervisor(dataDir, layout, sockets, options);
  const ready = supervisorReady(child, dataDir, userNamespace, options.progress);
  ready.catch(() => undefined);
  const outer = mark(child.pid ?? 0);
  let record: records.RunRecord | null = null;
  try {
    record = {
      name: options.name,
      dataDir,
      outer,
      supervisor: mark(await Promise.race([onlyChildOf(outer.pid), ready])),
      url: `http://127.0.0.1:${http.port}`,
      natsUrl: `nats://127.0.0.1:${nats.port}`,
      ...(etcd === undefined ? {} : { etcdUrl: `http://127.0.0.1:${etcd.port}` }),
      natsCreds: credentialsFile(dataDir, 'people'),
      userNamespace,
      startedAt: Date.now(),
    };
    records.writeRecord(record);
    await Promise.race([ready, calledOff(options.signal)]);
    return { child, record };
  } catch (error) {
    // Killing the supervisor ends all processes in its namespaces; then `unshare` exits.
    if (record !== null && records.isAlive(record.supervisor))
      process.kill(record.supervisor.pid, 'SIGKILL');
    else child.kill('SIGKILL');
    const marks = record === null ? [outer] : [outer, record.supervisor];
    while (marks.some(records.isAlive)) await delay(10);
    records.removeRecord(dataDir);
    throw error;
  }
}

function spawnSupervisor(
  dataDir: string,
  layout: LocalLayout,
  sockets: readonly number[],
  options: LaunchOptions,
): ChildProcess {
  const { home, path, attached, ephemeral, restart, profileDir } = options;
  const { engines, tracing } = layout;
  const attendants = [
    ...(engines === undefined ? [] : [engines.janitor]),
    ...(tracing === undefined
      ? []
      : [proxyCommand(home, traceProxySocket(dataDir), collectorOf(tracing))]),
    ...outsideMembers(layout, dataDir).map((member) => proxyCommand(home, member.socket, member)),
  ].map((command) => new Watchdog(command));
  const find = (program: Parameters<typeof findProgram>[0]) => findProgram(program, home, path);
  const programs = {
    ip: find('ip'),
    mount: find('mount'),
    nsenter: find('nsenter'),
    unshare: find('unshare'),
    natsServer: find('nats-server'),
    ...(layout.store === ownEtcd ? { etcd: find('etcd') } : {}),
  };
  const configPath = join(dataDir, 'supervisor.json');
  const config = { layout, home, dataDir, programs, attached, ephemeral, restart, profileDir };
  replaceFile(configPath, JSON.stringify(config));
  // eslint-disable-next-line skein/one-file-writer -- a log
  const log = openSync(join(dataDir, 'logs', 'supervisor.log'), 'a', fileMode);
  const bundle = join(home, 'dist', 'local-supervisor.js');
  const flags = unshareFlags(process.getuid?.() !== 0);
  const child = spawn(
    programs.unshare,
    [...flags, process.execPath, '--no-warnings', bundle, configPath],
    {
      cwd: home,
      detached: true,
      // Node would read these certificates at its start, and the supervisor uses no TLS.
      env: {
        ...process.env,
        NODE_EXTRA_CA_CERTS: undefined,
        PATH: searchPath(home, path),
        LD_LIBRARY_PATH: libraryPath(home),
      },
      stdio: ['ignore', log, log, 'ipc', ...sockets, ...attendants.map(({ lifeline }) => lifeline)],
    },
  );
  for (const attendant of attendants) attendant.letGo();
  closeSync(log);
  return child;
}

function mark(pid: number): records.ProcessMark {
  return { pid, startTicks: records.startTicksOf(pid) ?? '' };
}

/** `unshare` forks after it has created the namespaces. Never resolves if it exits before: `supervisorReady` then says why. */
async function onlyChildOf(pid: number): Promise<number> {
  for (;;) {
    const path = `/proc/${pid}/task/${pid}/children`;
    const children = existsSync(path) ? readOwnFile(path).trim() : '';
    if (children !== '') return Number(children.split(' ')[0]);
    if (records.startTicksOf(pid) === null) return new Promise<never>(() => undefined);
    await delay(5);
  }
}

function calledOff(signal: AbortSignal | undefined): Promise<never> {
  const limit = AbortSignal.timeout(startTimeoutMs);
  return new Promise((_, reject) => {
    const message = `Timed out after ${startTimeoutMs} ms: the cluster did not start`;
    limit.addEventListener('abort', () => reject(new SkeinError('unavailable', message)));
    if (signal?.aborted === true) reject(signal.reason as Error);
    signal?.addEventListener('abort', () => reject(signal.reason as Error));
  });
}

type SupervisorMessage =
  | { type: 'progress'; step: string }
  | { type: 'ready' }
  | { type: 'failed'; error: unknown };

/** Used in a race: rejects if the supervisor fails before it is ready. */
function supervisorReady(
  child: ChildProcess,
  dataDir: string,
  userNamespace: boolean,
  progress: (step: string) => void,
): Promise<never> {
  return new Promise<never>((resolve, reject) => {
    child.on('message', (message: SupervisorMessage) => {
      if (message.type === 'progress') progress(message.step);
      if (message.type === 'ready') resolve(undefined as never);
      if (message.type === 'failed') reject(SkeinError.fromBody(message.error));
    });
    child.once('error', reject);
    child.once('exit', (code, signal) => {
      const how = signal ?? `exit code ${code}`;
      reject(new SkeinError('unavailable', endedEarly(how, dataDir, userNamespace)));
    });
  });
}

function endedEarly(how: string, dataDir: string, userNamespace: boolean): string {
  if (how === 'SIGKILL') return 'The cluster was killed while it was starting';
  const log = join(dataDir, 'logs', 'supervisor.log');
  const text = existsSync(log) ? readOwnFile(log).trim() : '';
  const words = text.split('\n').slice(-3).join('; ');
  const hint = userNamespace
    ? ' Without root, user namespaces must be enabled (kernel.unprivileged_userns_clone, kernel.apparmor_restrict_unprivileged_userns).'
    : '';
  return `Failed to create the namespaces of the cluster (${how}): ${words}.${hint}`;
}
