// Does in the container of a worker what systemd does on other hosts: it runs the agent, the proxy
// for Docker's calls and the upkeep, and repeats the clean-up after `skein leave`.

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Mutex, succeeds } from '@skein/basics';
import { packagedUnitPath, pluginSocket, settingsPath, stateDir } from '@skein/install';
import {
  homeFolder,
  readOwnFile,
  readText,
  settingsIn,
  stderr,
  stoppingEngine,
} from '@skein/machine';
import type { HostMounts } from '@skein/netlink';
import { ensureBootPlugin, removeBootPlugin } from './boot-plugin';
import { removeDockerNetworks } from './docker-networks';
import { Unit } from './unit';
import { commandOf, type UnitCommand } from './unit-file';

const roundMs = 2_000;
const upkeepMs = { first: 300_000, every: 3_600_000 };
const upkeepRequest = join(stateDir, 'upkeep-wanted');
const netnsFolder = '/run/netns';
/** deploy/skein-cleanup deletes it when nothing is left. */
const cleanupFolder = '/var/lib/skein-cleanup';
/** deploy/worker/outlive makes it. */
const ownCgroup = '/proc/1/root/sys/fs/cgroup/skein-worker';

function unitCommand(name: string, prefix: readonly string[]): UnitCommand {
  const text = readOwnFile(join(dirname(packagedUnitPath), name));
  const { words, env } = commandOf(text, (path) =>
    existsSync(path) ? settingsIn(readText(path)) : {},
  );
  const { PATH = '' } = process.env;
  // Docker gives the container a copy of the file, which would not follow the host's.
  const own = { PATH, SKEIN_RESOLV_CONF: '/proc/1/root/etc/resolv.conf' };
  return { words: [...prefix, ...words], env: { ...own, ...env } };
}

const runScript = async (name: string, command: string): Promise<string> =>
  (await promisify(execFile)('sh', [join(homeFolder(), 'deploy', name), command])).stdout;

export class WorkerSupervisor {
  readonly agent = new Unit({
    command: () => unitCommand('skein-agent.service', ['outlive', '--tied']),
  });
  readonly proxy = new Unit({
    command: () => unitCommand('skein-plugin-proxy.service', ['outlive']),
  });
  readonly upkeep = new Unit({
    command: () => unitCommand('skein-upkeep.service', []),
    isOneShot: true,
  });
  /** The clean-up must not run beside a start. */
  readonly #mutex = new Mutex();
  #isPrepared = false;
  #hasBootPlugin = false;
  #upkeepAtMs = performance.now() + upkeepMs.first;

  constructor(private readonly mounts: HostMounts) {}

  async run(): Promise<void> {
    if (existsSync(settingsPath)) await this.startAgent();
    void this.#round();
  }

  startAgent(): Promise<void> {
    return this.#mutex.pass(async () => {
      rmSync(cleanupFolder, { recursive: true, force: true });
      for (const folder of [stateDir, '/run/skein'])
        mkdirSync(folder, { recursive: true, mode: 0o700 });
      if (!this.#isPrepared) {
        this.mounts.share(netnsFolder);
        // The agent reports a missing module itself.
        await runScript('skein-bridges', 'load').catch(() => undefined);
        this.#isPrepared = true;
      }
      this.proxy.start();
      this.agent.start();
    });
  }

  /** If Docker stops, the agent stays until Docker has ended. */
  async stop(): Promise<void> {
    await this.upkeep.stop();
    const engine = stoppingEngine();
    await (engine === undefined ? this.agent.stop() : this.agent.tell(engine));
  }

  /** Resolves when a run has ended that has begun after this call. */
  async runUpkeep(): Promise<void> {
    await this.upkeep.ended();
    rmSync(upkeepRequest, { force: true });
    this.#upkeepAtMs = performance.now() + upkeepMs.every;
    this.upkeep.start();
    await this.upkeep.ended();
  }

  /** Docker must answer, which it does only when it has started all containers. */
  async ensureBootPlugin(): Promise<void> {
    await this.#mutex.pass(async () => {
      if (this.#hasBootPlugin) return;
      const isNew = await ensureBootPlugin();
      this.#hasBootPlugin = true;
      if (!isNew) return;
      // The plugin has taken the proxy's socket.
      await this.proxy.stop();
      this.proxy.start();
    });
  }

  /** Removes what the agent has made. Returns a line for each thing that containers still use. */
  cleanUp(): Promise<string> {
    return this.#mutex.pass(async () => {
      const left = (await removeDockerNetworks()) + (await runScript('skein-cleanup', 'once'));
      if (left !== '') return left;
      await removeBootPlugin();
      await this.proxy.stop();
      rmSync(pluginSocket, { force: true });
      this.mounts.removeIfEmpty(netnsFolder);
      succeeds(() => rmdirSync(ownCgroup));
      this.#isPrepared = false;
      this.#hasBootPlugin = false;
      return '';
    });
  }

  async #round(): Promise<void> {
    const isUpkeepDue = existsSync(upkeepRequest) || performance.now() >= this.#upkeepAtMs;
    if (this.agent.isActive && !this.upkeep.isActive && isUpkeepDue) void this.runUpkeep();
    try {
      if (this.agent.isActive) await this.ensureBootPlugin();
      else if (existsSync(cleanupFolder)) await this.cleanUp();
    } catch (thrown) {
      stderr.line((thrown as Error).message);
    }
    setTimeout(() => void this.#round(), roundMs);
  }
}
