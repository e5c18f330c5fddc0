// Both ends of the measurement of new connections. `PORT` alone: answers each connection and closes it. `PORT ADDRESS SECONDS`: connects,
// sends a request and waits for the end, one connection after the other, and prints their number per second. It calls libc directly, since
// Node's sockets would cost more than the kernel's work that is measured.
import koffi from 'koffi';

const libc = koffi.load(null);
const socket = libc.func('int socket(int, int, int)');
const setsockopt = libc.func('int setsockopt(int, int, int, const int *, uint32_t)');
const bind = libc.func('int bind(int, const uint8_t *, uint32_t)');
const listen = libc.func('int listen(int, int)');
const accept = libc.func('int accept(int, void *, void *)');
const connect = libc.func('int connect(int, const uint8_t *, uint32_t)');
const read = libc.func('long read(int, void *, size_t)');
const send = libc.func('long send(int, const uint8_t *, size_t, int)');
const close = libc.func('int close(int)');
const [AF_INET, SOCK_STREAM, SOL_SOCKET, SO_REUSEADDR, MSG_NOSIGNAL] = [2, 1, 1, 2, 0x4000];

const [port, address, seconds] = process.argv.slice(2);
const message = Buffer.alloc(64);
const place = Buffer.alloc(16);
place.set(new Uint8Array(Uint16Array.of(AF_INET).buffer));
place.writeUInt16BE(Number(port), 2);
place.set((address ?? '0.0.0.0').split('.').map(Number), 4);

function demand(isDone, call) {
  if (!isDone) throw new Error(`${call} has failed with error ${koffi.errno()}`);
}

if (address === undefined) {
  const server = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(server, SOL_SOCKET, SO_REUSEADDR, [1], 4);
  demand(bind(server, place, place.length) === 0 && listen(server, 128) === 0, 'listen');
  process.stdout.write('listening\n');
  for (;;) {
    const client = accept(server, null, null);
    if (read(client, message, message.length) > 0)
      send(client, message, message.length, MSG_NOSIGNAL);
    close(client);
  }
}

const startMs = performance.now();
let count = 0;
for (; performance.now() - startMs < Number(seconds) * 1_000; count += 1) {
  const client = socket(AF_INET, SOCK_STREAM, 0);
  demand(connect(client, place, place.length) === 0, 'connect');
  send(client, message, message.length, MSG_NOSIGNAL);
  demand(read(client, message, message.length) > 0, 'read');
  // The server closes first, so that the client's ports are free again at once.
  read(client, message, message.length);
  close(client);
}
process.stdout.write(String((count * 1_000) / (performance.now() - startMs)));
