// A shell as the reader of a document has it, in a folder where `skein` and `./skein` run this clone's command line. Either for a running
// cluster, or in a folder that looks like a separate clone, with its own clusters and data.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LocalCluster, runsDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';
import { saveLogs } from '@skein/harness';
import { prepareCleanUp, type CleanUp } from '../support/clean-up';
import { home } from '../support/skein-command';

export interface Typed {
  readonly code: number | null;
  readonly said: string;
}

export class DocumentShell {
  /** Stop the commands that still run when the test ends. */
  readonly #interrupts: (() => Promise<string>)[] = [];
  readonly #cleanUp: CleanUp;

  private constructor(
    readonly folder: string,
    private readonly env: NodeJS.ProcessEnv,
  ) {
    const hasOwnCluster = env['SKEIN_URL'] === undefined;
    this.#cleanUp = hasOwnCluster
      ? prepareCleanUp(folder, ['./skein'], env)
      : () => rm(folder, { recursive: true, force: true });
  }

  static open({ url, token }: Pick<LocalCluster, 'url' | 'token'>): DocumentShell {
    const folder = mkdtempSync(join(tmpdir(), 'skein-reader-'));
    return DocumentShell.#in(folder, { SKEIN_HOME: home, SKEIN_URL: url, SKEIN_TOKEN: token });
  }

  /** A clone without a cluster; `up` in it uses free ports. */
  static async clone(): Promise<DocumentShell> {
    const folder = mkdtempSync(join(tmpdir(), 'skein-clone-'));
    for (const part of ['dist', 'node_modules']) {
      symlinkSync(join(home, part), join(folder, part));
    }
    mkdirSync(join(folder, '.skein'));
    symlinkSync(join(home, '.skein/tools'), join(folder, '.skein/tools'));
    const ports = `--port ${await freePort()} --nats-port ${await freePort()}`;
    const up = `[ "$1" = up ] && set -- "$@" ${ports}`;
    return DocumentShell.#in(folder, { SKEIN_HOME: folder }, up);
  }

  static #in(folder: string, env: NodeJS.ProcessEnv, first = ''): DocumentShell {
    const program = `exec '${process.execPath}' --no-warnings '${join(home, 'dist/cli.js')}' "$@"`;
    writeFileSync(join(folder, 'skein'), `#!/bin/sh\n${first}\n${program}\n`, { mode: 0o755 });
    const PATH = `${folder}:${process.env['PATH'] ?? ''}`;
    return new DocumentShell(folder, { PATH, ...env });
  }

  /** With `agrees`, runs the command in a terminal and answers its question with yes. */
  type(line: string, { agrees }: { agrees: boolean } = { agrees: false }): Promise<Typed> {
    const [program = '', ...args] = agrees
      ? ['script', '-q', '-e', '-c', line, '/dev/null']
      : ['sh', '-c', line];
    const child = spawn(program, args, { cwd: this.folder, env: this.env });
    if (agrees) child.stdin.write('y\n');
    else child.stdin.end();
    let said = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk: Buffer) => (said += chunk.toString()));
    }
    return new Promise((resolve) => {
      child.once('close', (code) => resolve({ code, said }));
    });
  }

  /** Runs a command in a second window, and returns once it follows the events. `interrupt` is Ctrl-C there, and returns the output. */
  async watch(line: string): Promise<{ interrupt(): Promise<string> }> {
    const before = await this.#eventReaders();
    const child = spawn('sh', ['-c', `exec ${line}`], { cwd: this.folder, env: this.env });
    let said = '';
    child.stdout.on('data', (chunk: Buffer) => (said += chunk.toString()));
    const ended = new Promise((resolve) => child.once('close', resolve));
    const interrupt = async (): Promise<string> => {
      child.kill('SIGINT');
      await ended;
      return said;
    };
    this.#interrupts.push(interrupt);
    await eventually(async () => (await this.#eventReaders()) > before);
    return { interrupt };
  }

  async #eventReaders(): Promise<number> {
    const cluster = await this.cluster();
    cluster.control.close();
    const metrics = await (await fetch(`${cluster.url}/metrics`)).text();
    return Number(/^skein_event_readers (\d+)$/m.exec(metrics)?.[1]);
  }

  /** The reader's own cluster; throws if none runs. */
  async cluster(): Promise<LocalCluster> {
    const found = await LocalCluster.find(this.folder, 'local');
    if (found === null) throw new Error('no cluster runs in this clone');
    return found;
  }

  async close(): Promise<void> {
    for (const interrupt of this.#interrupts) await interrupt();
    saveLogs(join(runsDir(this.folder), 'local'));
    await this.#cleanUp();
  }
}
