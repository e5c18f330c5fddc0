// A netlink socket of the namespace in which it was opened, which it keeps alive until it is closed. The kernel has handled a request
// when the call that sends it returns, so nothing here waits. Changes are answered only if they fail.

import { constants } from 'node:os';
import {
  AF,
  Attributes,
  encode,
  headerBytes,
  messagesIn,
  NLM_F,
  numberAt,
  SOCK,
  struct,
  type Message,
  type Request,
} from './codec';
import { check, enableOption, openSocket, type Libc } from './libc';
import { pause } from './pause';

export const NETLINK = { ROUTE: 0, SOCK_DIAG: 4, NETFILTER: 12, GENERIC: 16 };
const SOL_NETLINK = 270;
const NETLINK_CAP_ACK = 10;
const NETLINK_EXT_ACK = 11;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const NLM_F_DUMP_INTR = 0x10;
const NLMSGERR_ATTR_MSG = 1;

/** The socket's buffer must hold an error for each. */
export const maxRequestsPerSend = 128;
/** A list that changes all the time is taken as it was last read. */
const maxDumpAttempts = 3;

const kernelAddress = struct([2, AF.NETLINK], [2, 0], [4, 0], [4, 0]);
/** The kernel's datagrams have at most 32 KiB. Each is parsed before the next one is read. */
const received = Buffer.alloc(32 * 1024);

/**
 * Lists end after this many datagrams. Only closing its socket ends a list, so a new one is opened
 * `inside` the namespace.
 */
export interface ListLimit {
  readonly datagrams: number;
  readonly inside: (open: () => number) => number;
}

/** Returns a socket that gets the kernel's announcements for these multicast groups. */
export function listenToGroups(libc: Libc, protocol: number, groups: number): number {
  const socket = openSocket(libc, AF.NETLINK, SOCK.RAW, protocol);
  const address = struct([2, AF.NETLINK], [2, 0], [4, 0], [4, groups]);
  try {
    check(libc, 'bind', libc.bind(socket, address, address.length));
    return socket;
  } catch (thrown) {
    libc.close(socket);
    throw thrown;
  }
}

export class NetlinkSocket {
  descriptor: number;

  constructor(
    private readonly libc: Libc,
    private readonly protocol: number,
    private readonly limit?: ListLimit,
  ) {
    this.descriptor = this.#open();
  }

  #open(): number {
    const descriptor = openSocket(this.libc, AF.NETLINK, SOCK.RAW, this.protocol);
    // Errors then have the kernel's own text, and no copy of the request.
    enableOption(this.libc, descriptor, SOL_NETLINK, NETLINK_EXT_ACK);
    enableOption(this.libc, descriptor, SOL_NETLINK, NETLINK_CAP_ACK);
    return descriptor;
  }

  close(): void {
    this.libc.close(this.descriptor);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Tries all requests. Returns the errors by position. */
  tryAll(requests: readonly Request[]): Map<number, Error> {
    const errors = new Map<number, Error>();
    for (let first = 0; first < requests.length; first += maxRequestsPerSend) {
      this.#send(requests.slice(first, first + maxRequestsPerSend), first);
      this.#takeErrors(requests, errors);
    }
    return errors;
  }

  /** Like `tryAll`, but another thread waits for the kernel. All must fit into one send. */
  async tryAllLater(requests: readonly Request[]): Promise<Map<number, Error>> {
    const bytes = encode(requests, 0);
    const to = [kernelAddress, kernelAddress.length] as const;
    const sent = await this.libc.sendtoLater(this.descriptor, bytes, bytes.length, 0, ...to);
    const errors = new Map<number, Error>();
    if (sent < 0) errors.set(0, new Error('the kernel has not taken the requests'));
    this.#takeErrors(requests, errors);
    return errors;
  }

  /** Tries all requests, and throws the first error. */
  run(...requests: Request[]): void {
    for (const error of this.tryAll(requests).values()) throw error;
  }

  /** Asks for one object. Undefined after an error that the request tolerates. */
  get<T>(request: Request, parse: (body: Buffer) => T): T | undefined {
    this.#send([request]);
    const [message] = this.#receive() ?? [];
    if (message === undefined) throw new Error('the kernel did not answer');
    const error = this.#errorIn(message, request);
    if (error !== undefined) throw error;
    return message.type === NLMSG_ERROR ? undefined : parse(message.body);
  }

  /** Asks for a list, without the items for which `parse` returns undefined. The socket can't be used for anything else meanwhile. */
  async list<T>(request: Request, parse: (body: Buffer) => T | undefined): Promise<T[]> {
    const reading = this.#list(request, parse);
    for (let step = reading.next(); ; step = reading.next()) {
      if (step.done === true) return step.value;
      await pause();
    }
  }

  /** Like `list`, but without pauses. */
  listNow<T>(request: Request, parse: (body: Buffer) => T | undefined): T[] {
    const reading = this.#list(request, parse);
    for (let step = reading.next(); ; step = reading.next()) {
      if (step.done === true) return step.value;
    }
  }

  /**
   * Like `list`, for a list that grows with traffic: it yields the items of one datagram at a
   * time, and keeps none. An item that is added or removed meanwhile may be missing.
   */
  async *batches<T>(request: Request, parse: (body: Buffer) => T | undefined): AsyncGenerator<T[]> {
    for (const { items } of this.#datagrams(request, parse)) {
      yield items;
      await pause();
    }
  }

  /** Yields after each datagram. */
  *#list<T>(request: Request, parse: (body: Buffer) => T | undefined): Generator<void, T[]> {
    for (let attempt = 1; ; attempt += 1) {
      const all: T[] = [];
      let hasChanged = false;
      for (const { items, isInterrupted } of this.#datagrams(request, parse)) {
        all.push(...items);
        hasChanged ||= isInterrupted;
        yield;
      }
      if (!hasChanged || attempt === maxDumpAttempts) return all;
    }
  }

  *#datagrams<T>(request: Request, parse: (body: Buffer) => T | undefined) {
    this.#send([{ ...request, flags: NLM_F.DUMP }]);
    for (let messages, count = 0; (messages = this.#receive()); count += 1) {
      if (count === this.limit?.datagrams) {
        const fresh = this.limit.inside(() => this.#open());
        this.close();
        this.descriptor = fresh;
        return;
      }
      const items: T[] = [];
      let isInterrupted = false;
      for (const message of messages) {
        const error = this.#errorIn(message, request);
        if (error !== undefined) throw error;
        isInterrupted ||= (message.flags & NLM_F_DUMP_INTR) !== 0;
        const item = message.type > NLMSG_DONE ? parse(message.body) : undefined;
        if (item !== undefined) items.push(item);
      }
      yield { items, isInterrupted };
    }
  }

  #takeErrors(requests: readonly Request[], errors: Map<number, Error>): void {
    for (let messages; (messages = this.#receive());) {
      for (const message of messages) {
        const error = this.#errorIn(message, requests[message.sequence]);
        if (error !== undefined) errors.set(message.sequence, error);
      }
    }
  }

  #send(requests: readonly Request[], firstSequence = 0): void {
    const bytes = encode(requests, firstSequence);
    const { libc } = this;
    const to = [kernelAddress, kernelAddress.length] as const;
    check(libc, 'sendto', libc.sendto(this.descriptor, bytes, bytes.length, 0, ...to));
  }

  /** The next datagram. Reading one of a list makes the kernel write the next. */
  #receive(): Iterable<Message> | undefined {
    const { libc } = this;
    const size = libc.recv(this.descriptor, received, received.length, 0);
    if (size < 0 && libc.errno() === constants.errno.EAGAIN) return undefined;
    return messagesIn(received.subarray(0, check(libc, 'recv', size)));
  }

  #errorIn({ type, body }: Message, request: Request | undefined): Error | undefined {
    if (type !== NLMSG_ERROR && type !== NLMSG_DONE) return undefined;
    const errno = -numberAt(body, 0, 4) | 0;
    if (errno <= 0 || request?.tolerates?.includes(errno) === true) return undefined;
    const details = new Attributes(body, type === NLMSG_ERROR ? 4 + headerBytes : 4);
    const reasons = [details.text(NLMSGERR_ATTR_MSG) ?? [], this.libc.strerror(errno)].flat();
    const label = request?.label === undefined ? '' : ` (${request.label})`;
    return new Error(`${reasons.join(': ')}${label}`);
  }
}
