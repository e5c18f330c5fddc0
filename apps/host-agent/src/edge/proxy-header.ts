// A load balancer that speaks the PROXY protocol also sends its header before each health check.

import type { Socket } from 'node:net';

const binarySignature = '\r\n\r\n\0\r\nQUIT\n';
/** The last two of these bytes have the length of the rest. */
const binaryHeadBytes = 16;

/** Resolves when the first bytes have come, and drops the header, which comes in one segment. */
export function skipProxyHeader(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first.subarray(headerBytes(first)));
      resolve();
    });
  });
}

function headerBytes(first: Buffer): number {
  const text = first.toString('latin1');
  if (text.startsWith('PROXY ')) return text.indexOf('\n') + 1;
  const isBinary = text.startsWith(binarySignature) && first.length >= binaryHeadBytes;
  return isBinary ? binaryHeadBytes + first.readUInt16BE(binaryHeadBytes - 2) : 0;
}
