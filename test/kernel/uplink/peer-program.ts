// The program of a `Peer`. It answers on port 9 with its name, the client's address and the number of bytes, and calls others when asked.

import { createSocket } from 'node:dgram';
import { connect, createServer } from 'node:net';
import type { Call, PeerRequest } from './peer';

const [, , name = ''] = process.argv;
const heard = new Set<string>();
const held: (() => void)[] = [];
const plain = (address = ''): string => address.replace('::ffff:', '');

createServer({ allowHalfOpen: true }, (socket) => {
  const from = plain(socket.remoteAddress);
  let bytes = 0;
  socket.on('error', () => undefined);
  socket.on('data', (chunk) => (bytes += chunk.length));
  // As many bytes go back, so that full segments travel both ways.
  socket.on('end', () => socket.end(`${name} ${from} ${bytes}`.padEnd(bytes)));
}).listen(9);

// The second is the VXLAN port, which a host has itself.
for (const port of name === 'lan' ? [9, 4790] : [9]) {
  const server = createSocket('udp6').on('message', (message, { address, port: from }) => {
    heard.add(String(message).trim());
    server.send(
      `${name} ${plain(address)} ${message.length}`.padEnd(message.length),
      from,
      address,
    );
  });
  server.bind(port);
}

function call({
  to,
  port = 9,
  isUdp,
  bytes = 1,
  text = '',
  from,
  fromPort,
  waitMs = 5_000,
  isHeld,
}: Call): Promise<string> {
  return new Promise((resolve) => {
    const payload = text.padEnd(bytes);
    let close: () => void;
    const end = (answer: string): void => {
      clearTimeout(timer);
      close();
      resolve(answer.trim());
    };
    const fail = ({ code }: NodeJS.ErrnoException): void => end(String(code));
    const timer = setTimeout(() => end('nothing'), waitMs);
    if (isUdp) {
      const socket = createSocket(to.includes(':') ? 'udp6' : 'udp4');
      let repeat: NodeJS.Timeout | undefined;
      close = () => (clearInterval(repeat), socket.close());
      socket.once('error', fail).once('message', (message) => end(String(message)));
      const send = (): void => socket.send(payload, port, to, () => undefined);
      socket.bind(fromPort ?? 0, from, () => (send(), (repeat = setInterval(send, 100))));
    } else {
      const socket = connect({ host: to, port, ...(from && { localAddress: from }) });
      let answer = '';
      close = () => socket.destroy();
      socket.on('error', fail).on('data', (chunk) => (answer += String(chunk)));
      socket.on('end', () => end(answer));
      if (isHeld) held.push(() => socket.end(payload));
      else socket.end(payload);
    }
  });
}

process.on('message', ({ id, request }: { id: number; request: PeerRequest }) => {
  if (request === 'release') for (const send of held.splice(0)) send();
  if (typeof request === 'string') process.send?.({ id, answer: [...heard].join('\n') });
  else void call(request).then((answer) => process.send?.({ id, answer }));
});
