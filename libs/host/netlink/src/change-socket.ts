// A socket on which the kernel announces changes in the namespace where it was opened. It keeps
// that namespace alive until it is closed. The numbers are from linux/rtnetlink.h.

import { constants } from 'node:os';
import { AF, messagesIn, type Message } from './codec';
import type { Libc, Poll } from './libc';
import { listenToGroups, NETLINK } from './netlink-socket';
import { RTM, RTPROT_KERNEL } from './route-messages';

interface Topic {
  readonly groups: number;
  readonly matters: (message: Message) => boolean;
}

const RTMGRP = { LINK: 0x1, IPV4_ROUTE: 0x40, IPV6_ROUTE: 0x400 };

/** A routing daemon may add such routes all the time. */
function isSpecificRouteOfProgram({ type, body }: Message): boolean {
  const [, prefixLength, , , , protocol] = body;
  const isRoute = type === RTM.NEWROUTE || type === RTM.DELROUTE;
  return isRoute && prefixLength !== 0 && protocol !== RTPROT_KERNEL;
}

const topics = {
  links: { groups: RTMGRP.LINK, matters: () => true },
  bridgePorts: {
    groups: RTMGRP.LINK,
    matters: ({ body: [family] }) => family === AF.BRIDGE,
  },
  /** Links with their own routes, and default routes. */
  routing: {
    groups: RTMGRP.LINK | RTMGRP.IPV4_ROUTE | RTMGRP.IPV6_ROUTE,
    matters: (message) => !isSpecificRouteOfProgram(message),
  },
} satisfies Record<string, Topic>;

/** More than a socket's usual buffer holds. This ends the reading if changes arrive faster. */
const maxDatagramsPerRead = 1_000;
const received = Buffer.alloc(32 * 1024);

export class ChangeSocket {
  readonly #libc: Libc;
  readonly #topic: Topic;
  readonly #descriptor: number;
  readonly #poll: Poll;
  readonly #wake: () => void;

  /** `onMessages` is called once, and then not before the next call of `takeChanges`. */
  constructor(libc: Libc, topic: keyof typeof topics, onMessages: () => void) {
    this.#libc = libc;
    this.#topic = topics[topic];
    this.#wake = () => {
      this.#poll.stop();
      // Node runs no promises after a call from native code.
      setImmediate(onMessages);
    };
    this.#descriptor = listenToGroups(libc, NETLINK.ROUTE, this.#topic.groups);
    try {
      this.#poll = libc.poll(this.#descriptor, this.#wake);
      this.#poll.unref();
    } catch (thrown) {
      libc.close(this.#descriptor);
      throw thrown;
    }
  }

  /** Empties the socket. Returns whether a message has mattered, or some were lost. */
  takeChanges(see?: (message: Message) => void): boolean {
    const libc = this.#libc;
    this.#poll.start(this.#wake);
    let hasChanged = false;
    for (let taken = 0; taken < maxDatagramsPerRead; taken += 1) {
      const size = libc.recv(this.#descriptor, received, received.length, 0);
      if (size < 0 && libc.errno() === constants.errno.EAGAIN) return hasChanged;
      const messages = size < 0 ? [] : [...messagesIn(received.subarray(0, size))];
      const mattering = messages.filter(this.#topic.matters);
      for (const message of mattering) see?.(message);
      hasChanged ||= size < 0 || mattering.length > 0;
    }
    return true;
  }

  close(): void {
    this.#poll.close();
    this.#libc.closeLater(this.#descriptor);
  }
}
