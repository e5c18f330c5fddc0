// The folder through which the CNI plugin, a shell script, calls the agent: each call is a file, and its answer goes into a
// named pipe beside it. The script deletes its call when it has read the answer. So a call whose answer was not read is still there when
// the agent starts again.

import {
  closeSync,
  constants,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  watch,
  writeSync,
  type FSWatcher,
} from 'node:fs';
import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import { elapsed, every, tryOr, type Time } from '@skein/basics';
import type { Needs } from '../needs';

const suffix = '.call';
/** Finds calls even if the folder cannot be watched, for example because the kernel's limit of watches is reached. */
const lookMs = 1_000;
const pipePauseMs = 5;
const readPauseMs = 50;
/** Older files without a call are those of scripts that were killed before they made it. */
const unfinishedMs = 60_000;

export interface FolderCall {
  /** Unique to this call. */
  readonly id: string;
  readonly text: string;
  /** An earlier run of the agent has begun to answer this call. */
  readonly isRepeated: boolean;
  /** False if the script has ended without an answer, because its caller gave up or the host was rebooted. */
  readonly isAwaited: () => boolean;
  /** False if the script has ended, with or without an answer. */
  readonly isRunning: () => boolean;
}

export interface Answered {
  readonly exitCode: number;
  /** Undefined: print nothing. */
  readonly body?: object | undefined;
  /** Called if the script has ended before it could read the answer. */
  readonly onUnread?: () => Promise<void>;
}

export interface CallFolderOptions extends Needs<'time' | 'logger'> {
  readonly path: string;
  readonly answer: (call: FolderCall) => Promise<Answered>;
}

export class CallFolder {
  readonly #inProgress = new Set<string>();
  #watcher: FSWatcher | undefined;
  #cancelLooking: (() => void) | undefined;

  constructor(private readonly options: CallFolderOptions) {}

  start(): void {
    const { path, time } = this.options;
    mkdirSync(path, { recursive: true, mode: 0o700 });
    try {
      this.#watcher = watch(path, () => this.#look());
      this.#watcher.on('error', (thrown) => this.#warnUnwatched(thrown));
    } catch (thrown) {
      this.#warnUnwatched(thrown);
    }
    this.#cancelLooking = every(time, lookMs, () => this.#look());
    this.#removeUnfinished();
    this.#look();
  }

  /** Calls in progress are answered after the agent's next start. */
  stop(): void {
    this.#watcher?.close();
    this.#cancelLooking?.();
  }

  #removeUnfinished(): void {
    const { path, time } = this.options;
    for (const file of filesIn(path).map((name) => join(path, name))) {
      const id = file.replace(/\.\w+$/, '');
      const { mtimeMs = Infinity } = statSync(file, { throwIfNoEntry: false }) ?? {};
      const isOld = mtimeMs < time.wallMs() - unfinishedMs;
      if (isOld && !existsSync(`${id}${suffix}`) && !isRead(`${id}.alive`)) {
        rmSync(file, { force: true });
      }
    }
  }

  #warnUnwatched(thrown: unknown): void {
    const { path, logger } = this.options;
    const facts = { path, fault: String(thrown) };
    logger.warn(facts, 'cannot watch for calls of the CNI plugin: answering them later');
  }

  /** Takes new calls in the order in which they were made. Several wait for an agent that was down. */
  #look(): void {
    const { path } = this.options;
    const calls = filesIn(path)
      .filter((file) => file.endsWith(suffix) && !this.#inProgress.has(file))
      .map((file) => {
        const { mtimeMs = 0 } = statSync(join(path, file), { throwIfNoEntry: false }) ?? {};
        return { file, mtimeMs };
      })
      .sort((one, other) => one.mtimeMs - other.mtimeMs);
    for (const { file } of calls) {
      this.#inProgress.add(file);
      void this.#take(file).finally(() => this.#inProgress.delete(file));
    }
  }

  async #take(file: string): Promise<void> {
    const { path, answer: answerCall, time, logger } = this.options;
    const id = file.slice(0, -suffix.length);
    const call = join(path, file);
    const answerPipe = join(path, `${id}.answer`);
    const alivePipe = join(path, `${id}.alive`);
    const begunMark = join(path, `${id}.begun`);
    const isRunning = (): boolean => isRead(alivePipe);
    const isAwaited = (): boolean => isRunning() || !existsSync(call);
    try {
      const text = readOwnFile(call);
      const isRepeated = existsSync(begunMark);
      // eslint-disable-next-line skein/one-file-writer -- only a name, with no content to lose
      if (!isRepeated) linkSync(call, begunMark);
      const asked = { id, text, isRepeated, isAwaited, isRunning };
      const { exitCode, body, onUnread } = await answerCall(asked);
      rmSync(begunMark, { force: true });
      const line = `${exitCode} ${body === undefined ? '' : JSON.stringify(body)}\n`;
      await writeLine(answerPipe, line, time);
      while (existsSync(call) && isRunning()) await elapsed(time, readPauseMs);
      if (!existsSync(call)) return;
      await onUnread?.();
      for (const each of [call, answerPipe, alivePipe]) rmSync(each, { force: true });
    } catch (thrown) {
      logger.failed('answer a call of the CNI plugin', { call: id, fault: String(thrown) });
    }
  }
}

function filesIn(path: string): string[] {
  // Empty if somebody has deleted the folder.
  return tryOr(() => readdirSync(path), []);
}

/** Undefined if no program reads the pipe. */
function openPipe(path: string): number | undefined {
  // eslint-disable-next-line skein/one-file-writer -- a pipe
  return tryOr(() => openSync(path, constants.O_WRONLY | constants.O_NONBLOCK), undefined);
}

function isRead(path: string): boolean {
  const pipe = openPipe(path);
  if (pipe !== undefined) closeSync(pipe);
  return pipe !== undefined;
}

/** A pipe holds 64 KB, so a long line is written as fast as the script reads it. */
async function writeLine(path: string, line: string, time: Time): Promise<void> {
  const pipe = openPipe(path);
  if (pipe === undefined) return;
  try {
    for (let rest = Buffer.from(line); rest.length > 0;) {
      try {
        rest = rest.subarray(writeSync(pipe, rest));
      } catch (thrown) {
        if ((thrown as NodeJS.ErrnoException).code !== 'EAGAIN') return;
        await elapsed(time, pipePauseMs);
      }
    }
  } finally {
    closeSync(pipe);
  }
}
