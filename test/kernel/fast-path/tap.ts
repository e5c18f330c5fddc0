// Sends and receives whole frames on `eth0` of a namespace, whose own kernel ignores them.

import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { inNamespace, loadLibc, openSocket, setReceiveBytes } from '@skein/netlink';
import { sh } from '../support/shell';

// From the Linux headers. The protocol is ETH_P_ALL in network byte order.
const [AF_PACKET, SOCK_RAW, allProtocols] = [17, 3, 0x0300];
const [SOL_PACKET, PACKET_IGNORE_OUTGOING] = [263, 23];

const libc = await loadLibc();
const received = Buffer.alloc(65_536);

export class Tap {
  readonly #path: string;
  readonly #socket: number;

  constructor(netns: string) {
    this.#path = `/run/netns/${netns}`;
    sh(`nsenter --net=${this.#path} nft 'add table inet deaf
      add chain inet deaf arriving { type filter hook prerouting priority 0; }
      add rule inet deaf arriving meta l4proto { tcp, udp } drop'`);
    this.#socket = inNamespace(libc, this.#path, () =>
      openSocket(libc, AF_PACKET, SOCK_RAW, allProtocols),
    );
    libc.setsockopt(this.#socket, SOL_PACKET, PACKET_IGNORE_OUTGOING, Buffer.of(1, 0, 0, 0), 4);
    setReceiveBytes(libc, this.#socket, 4 << 20);
  }

  /** Like a cable, it loses the frame if the interface is missing or too narrow. */
  send(frame: Buffer): void {
    const index = inNamespace(libc, this.#path, () => libc.if_nametoindex('eth0'));
    const to = Buffer.from(Int32Array.of(AF_PACKET, index, 0, 0, 0).buffer);
    frame.copy(to, 2, 12, 14);
    libc.sendto(this.#socket, frame, frame.length, 0, to, to.length);
  }

  take(): Buffer[] {
    const frames: Buffer[] = [];
    for (let size; (size = libc.recv(this.#socket, received, received.length, 0)) > 0;)
      frames.push(Buffer.from(received.subarray(0, size)));
    return frames;
  }
}

/** More queues than any packet of these tests passes, with the error that it causes. */
const queuesOfPath = 16;

/**
 * Binds this thread to one processor, whose queue all its packets then share. Returns a function
 * that waits until those have arrived: it sends a datagram through that queue behind them.
 */
export async function packetBarrier(): Promise<() => Promise<void>> {
  const [processor = '0'] = /\d+$/.exec(sh(`taskset -cp ${process.pid}`)) ?? [];
  execFileSync('taskset', ['-cp', processor, String(process.pid)]);
  const socket = createSocket('udp4').unref();
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  await once((socket.connect(socket.address().port, '127.0.0.1'), socket), 'connect');
  return async () => {
    for (let queue = 0; queue < queuesOfPath; queue += 1) {
      socket.send('.');
      await once(socket, 'message');
    }
  };
}
