// The socket at which rootless users call the agent. Anybody on the host can connect, so a caller
// gets nothing before the kernel has named it, and only a bounded share of memory and time after.

import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { shellCommand, tryOr } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { ensureFolder, listenAt, replaceFile } from '@skein/machine';
import { workerUrl } from '@skein/netlink';
import type { Needs } from '../needs';
import { callSchema, socketName, type RootlessAnswer, type RootlessCall } from './protocol';

export interface Caller {
  /** Resolves with what the plugin prints. The caller has given up when the socket is destroyed. */
  answer(call: RootlessCall, socket: Socket): Promise<object | undefined>;
}

export interface CallSocketOptions extends Needs<'time'> {
  readonly folder: string;
  /** Undefined if root has not admitted the user who has connected. */
  readonly callerOf: (socket: Socket) => Caller | undefined;
}

/** Podman's calls have 1 to 2 KB. */
const maxCallBytes = 64 * 1_024;
const sendWithinMs = 5_000;
/** Podman makes one call at a time for each user. */
const maxOpenCalls = 16;
/**
 * Refused callers may take a moment to read their answer. Beyond these, they get no time for it.
 */
const maxRefused = 64;
const maxMessageLength = 500;

export const notAdmitted =
  'Root has not admitted you to this network. Root can do that with `skein rootless allow USER --network NETWORK`';

export class CallSocket {
  readonly #server: Server = createServer((socket) => void this.#serve(socket));
  readonly #sockets = new Set<Socket>();
  readonly #openCalls = new WeakMap<Caller, number>();
  #refused = 0;

  constructor(private readonly options: CallSocketOptions) {}

  /**
   * Also writes the program that the plugin runs, since users do not know where Skein's Node is.
   */
  async open(): Promise<void> {
    if (this.#server.listening) return;
    const { folder } = this.options;
    const path = join(folder, socketName);
    const words = [process.execPath, workerUrl('rootless-call').pathname, path];
    ensureFolder(folder);
    chmodSync(folder, 0o755);
    const program = `#!/bin/sh\nunset NODE_OPTIONS\n${shellCommand`exec ${words}`} "$@"\n`;
    replaceFile(join(folder, 'call'), program, { mode: 0o755 });
    await listenAt(path, () => once(this.#server.listen(path), 'listening'));
    this.#server.on('error', () => undefined);
    chmodSync(path, 0o666);
  }

  /** Callers repeat their calls when the agent is back. */
  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** For a host without rootless users. The plugin then refuses their calls at once. */
  remove(): void {
    this.close();
    rmSync(this.options.folder, { recursive: true, force: true });
  }

  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
    const caller = tryOr(() => this.options.callerOf(socket), undefined);
    if (caller === undefined) return this.#refuse(socket, new SkeinError('forbidden', notAdmitted));
    const open = this.#openCalls.get(caller) ?? 0;
    if (open >= maxOpenCalls) {
      const message = `You have ${maxOpenCalls} calls under way, which is the limit`;
      return this.#refuse(socket, new SkeinError('limit_reached', message));
    }
    this.#openCalls.set(caller, open + 1);
    try {
      const body = await caller.answer(await this.#readCall(socket), socket);
      await this.#send(socket, { exitCode: 0, body });
    } catch (thrown) {
      await this.#send(socket, answerTo(thrown));
    } finally {
      this.#openCalls.set(caller, (this.#openCalls.get(caller) ?? 1) - 1);
    }
  }

  async #refuse(socket: Socket, error: SkeinError): Promise<void> {
    if (this.#refused >= maxRefused) return void socket.destroy();
    this.#refused += 1;
    await this.#send(socket, answerTo(error));
    this.#refused -= 1;
  }

  #readCall(socket: Socket): Promise<RootlessCall> {
    const { promise, resolve, reject } = Promise.withResolvers<RootlessCall>();
    const refuse = (reason: string): void => reject(new SkeinError('invalid_request', reason));
    const cancel = this.options.time.after(sendWithinMs, () => refuse('The call is incomplete'));
    const chunks: Buffer[] = [];
    const take = (chunk: Buffer): void => {
      chunks.push(chunk);
      if (socket.bytesRead > maxCallBytes)
        return refuse(`The limit of a call is ${maxCallBytes} bytes`);
      if (!chunk.includes('\n')) return;
      const call = tryOr(
        () => callSchema.parse(JSON.parse(Buffer.concat(chunks).toString())),
        null,
      );
      if (call === null) refuse("The call is not one of Skein's plugin");
      else resolve(call);
    };
    socket.on('data', take).on('close', () => refuse('The caller has gone'));
    // The socket goes on reading, and so notices when the caller gives up.
    return promise.finally(() => {
      cancel();
      socket.off('data', take).once('data', () => socket.pause());
    });
  }

  /** Resolves when the socket is closed. Closing it at once could discard the answer. */
  async #send(socket: Socket, answer: RootlessAnswer): Promise<void> {
    if (socket.destroyed) return;
    const cancel = this.options.time.after(sendWithinMs, () => socket.destroy());
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.on('data', () => socket.bytesRead > maxCallBytes && socket.pause());
    socket.end(`${JSON.stringify(answer)}\n`);
    await closed.finally(cancel);
  }
}

function answerTo(thrown: unknown): RootlessAnswer {
  const { code, message } = SkeinError.from(thrown);
  return { exitCode: 1, body: { error: `${code}: ${message.slice(0, maxMessageLength)}` } };
}
