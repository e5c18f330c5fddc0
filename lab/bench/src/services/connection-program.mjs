// Both ends of the measurement of new connections. `PORT THREADS`: answers each connection and closes it. `PORT THREADS ADDRESS SECONDS`:
// each thread connects, sends a request and waits for the end, again and again; prints the connections per second of all. It calls libc
// directly, since Node's sockets would cost more than the kernel's work that is measured.
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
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

const [port, threads, address, seconds] = process.argv.slice(2);
const message = Buffer.alloc(64);
const place = Buffer.alloc(16);
place.set(new Uint8Array(Uint16Array.of(AF_INET).buffer));
place.writeUInt16BE(Number(port), 2);
place.set((address ?? '0.0.0.0').split('.').map(Number), 4);

function demand(isDone, call) {
  if (!isDone) throw new Error(`${call} has failed with error ${koffi.errno()}`);
}

function serve(server) {
  for (;;) {
    const client = accept(server, null, null);
    if (read(client, message, message.length) > 0)
      send(client, message, message.length, MSG_NOSIGNAL);
    close(client);
  }
}

/** Returns the number of connections per second. */
function connectRepeatedly() {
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
  return (count * 1_000) / (performance.now() - startMs);
}

const answersOf = (workers) => Promise.all(workers.map((worker) => once(worker, 'message')));

/** Lets the threads begin together, when all are loaded. */
async function startThreads(server) {
  const options = { argv: process.argv.slice(2), workerData: server };
  const start = () => new Worker(new URL(import.meta.url), options);
  const workers = Array.from({ length: Number(threads) }, start);
  await answersOf(workers);
  for (const worker of workers) worker.postMessage('begin');
  return workers;
}

if (!isMainThread) {
  parentPort.postMessage('loaded');
  await once(parentPort, 'message');
  parentPort.postMessage(address === undefined ? serve(workerData) : connectRepeatedly());
} else if (address === undefined) {
  const server = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(server, SOL_SOCKET, SO_REUSEADDR, [1], 4);
  demand(bind(server, place, place.length) === 0 && listen(server, 128) === 0, 'listen');
  await startThreads(server);
  process.stdout.write('listening\n');
} else {
  const rates = await answersOf(await startThreads());
  process.stdout.write(String(rates.reduce((sum, [rate]) => sum + rate, 0)));
}
