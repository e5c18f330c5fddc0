// The agent's side of the process that serves the socket (discovery-main.ts). Starts it, and starts it again if it ends.

import { spawn, type ChildProcess } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { builtFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { discoverySocketName } from '@skein/share';
import type { CatalogUpdate } from './catalog';
import type { ListServer } from './discovery-feed';

const nodeFlags = ['--no-warnings', '--v8-pool-size=1', '--max-semi-space-size=4'];
/** The pause grows while the process ends before it listens. */
const restartMs = { from: 50, to: 10_000 } as const;

/** To be called before the runtimes start, since their containers mount the folder. Never throws: the host works without it. */
export function makeDiscoveryFolder(folder: string, logger: Logger, mode?: number): void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (mode !== undefined) chmodSync(folder, mode);
  } catch (thrown) {
    logger.failed('create the folder for discovery', { folder, fault: String(thrown) });
  }
}

export class DiscoveryProcess implements ListServer {
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;
  #restartMs: number = restartMs.from;

  constructor(
    private readonly folder: string,
    private readonly hostName: string,
    private readonly logger: Logger,
    private readonly program = fileURLToPath(builtFile('discovery.js')),
  ) {}

  get hasSocket(): boolean {
    return existsSync(join(this.folder, discoverySocketName));
  }

  start(whole: () => CatalogUpdate): Promise<void> {
    const { folder, hostName, logger, program } = this;
    // Proxies run as any user.
    makeDiscoveryFolder(folder, logger, 0o755);
    const child = spawn(process.execPath, [...nodeFlags, program, hostName], {
      cwd: folder,
      env: {},
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#child = child;
    child.unref();
    this.send(whole());
    return new Promise((resolve) => {
      const onEnd = (fault: unknown): void => {
        resolve();
        if (this.#child !== child) return;
        this.#child = undefined;
        logger.error({ fault: String(fault) }, 'the discovery process has ended: starting another');
        logger.failed('run the socket for proxies', { fault: String(fault) }, 'debug');
        this.#restart = setTimeout(() => void this.start(whole), this.#restartMs);
        this.#restartMs = Math.min(2 * this.#restartMs, restartMs.to);
      };
      child.on('error', onEnd).on('exit', (code, signal) => onEnd(signal ?? `exit code ${code}`));
      child.once('message', () => {
        this.#restartMs = restartMs.from;
        logger.info({ process: child.pid, folder }, 'started the discovery process');
        resolve();
      });
    });
  }

  /** A failure means that the process has ended. The next one gets the whole list. */
  send(update: CatalogUpdate): void {
    if (this.#child?.connected === true) this.#child.send(update, () => undefined);
  }

  stop(): void {
    clearTimeout(this.#restart);
    if (this.#child?.connected === true) this.#child.disconnect();
    this.#child = undefined;
  }
}
