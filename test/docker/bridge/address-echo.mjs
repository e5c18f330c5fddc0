// Tells at which addresses connections start and arrive. It runs in the namespace of a container or
// a client.
//
//   serve OWN-ADDRESS…   answers TCP and UDP on port 80 at all addresses, and on 81 at these only
//   ask TARGET…          prints the answer of each target, such as `udp 192.0.2.1 80`, in a line;
//                        with `bulk` for `tcp`, a megabyte goes each way first
//   source ADDRESS…      prints the source of a new connection to each address, and sends nothing
//   keep TARGET          asks every 50 ms on one socket, and prints each answer in a line

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const timeoutMs = 3_000;
const [verb, ...args] = process.argv.slice(2);
const udpFor = (address) => createSocket(address.includes(':') ? 'udp6' : 'udp4');
const plain = (address) => address.replace('::ffff:', '');
const print = (lines) => process.stdout.write(`${lines.join('\n')}\n`);

function serve(address, port) {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (data) => {
      const answer = `${plain(socket.localAddress)} from ${plain(socket.remoteAddress)}`;
      socket.write(String(data).replace(/\?+/, answer));
    });
  }).listen(port, address);
  const datagrams = udpFor(address).bind(port, address);
  datagrams.on('message', (_, from) => datagrams.send('answered', from.port, from.address));
  return Promise.all([once(server, 'listening'), once(datagrams, 'listening')]);
}

/** Returns a function that asks the target once, and one that closes the socket. */
function open(target) {
  const [protocol, address, port] = target.split(' ');
  const socket = protocol === 'udp' ? udpFor(address) : connect(Number(port), address);
  const connected = protocol === 'udp' && once(socket, 'connect').catch(() => undefined);
  if (protocol === 'udp') socket.connect(Number(port), address);
  socket.on('error', () => undefined);
  const ask = async () => {
    await connected;
    const signal = AbortSignal.timeout(timeoutMs);
    const answer = once(socket, protocol === 'udp' ? 'message' : 'data', { signal });
    if (protocol === 'udp') socket.send('?');
    else socket.write('?');
    return answer.then(
      ([data]) => String(data),
      ({ code }) => (code === 'ABORT_ERR' ? 'no answer' : 'refused'),
    );
  };
  return { ask, close: () => (protocol === 'udp' ? socket.close() : socket.destroy()) };
}

async function askInBulk(target) {
  const [, address, port] = target.split(' ');
  const socket = connect({ host: address, port, signal: AbortSignal.timeout(timeoutMs) });
  const answer = text(socket.end(`${' '.repeat(1e6)}?`));
  return answer.then(
    (all) => all.trim(),
    () => 'no answer',
  );
}

async function askOnce(target) {
  if (target.startsWith('bulk')) return askInBulk(target);
  const { ask, close } = open(target);
  return ask().finally(close);
}

async function sourceOf(address) {
  const socket = udpFor(address);
  socket.connect(9, address);
  const source = await once(socket, 'connect').then(
    () => socket.address().address,
    () => 'no route',
  );
  socket.close();
  return source;
}

async function keep(target) {
  const { ask } = open(target);
  for (; ; await delay(50)) print([await ask()]);
}

if (verb === 'serve') {
  await Promise.all([serve('::', 80), ...args.map((address) => serve(address, 81))]);
  print(['listening']);
} else if (verb === 'keep') await keep(args[0]);
else print(await Promise.all(args.map(verb === 'ask' ? askOnce : sourceOf)));
