// Both ends of the measurement of request latency. `PORT` alone: answers one TCP connection with what it receives. `PORT ADDRESS SECONDS`:
// sends requests of 64 bytes, each after the answer to the one before, and prints their times in milliseconds as JSON.
import { connect, createServer } from 'node:net';

const [port, address, seconds] = process.argv.slice(2);
const request = Buffer.alloc(64);
/** The first requests are slow while V8 compiles. */
const skippedShare = 0.2;

if (address === undefined) {
  const server = createServer({ noDelay: true }, (socket) => {
    server.close();
    socket.pipe(socket);
  });
  server.listen(Number(port), () => process.stdout.write('listening\n'));
} else {
  const times = [];
  const socket = connect({ port: Number(port), host: address, noDelay: true });
  const endAt = performance.now() + Number(seconds) * 1_000;
  let sentAt;
  const send = () => {
    sentAt = performance.now();
    socket.write(request);
  };
  socket.on('connect', send).on('data', () => {
    const now = performance.now();
    times.push(now - sentAt);
    if (now < endAt) return send();
    socket.end();
    process.stdout.write(JSON.stringify(times.slice(times.length * skippedShare)));
  });
}
