// `serve ADDRESS…` echoes TCP and UDP on the ports 80 and 81.
//
// `talk NAME_SERVER TARGET…` keeps a connection and a UDP flow to each target busy, and also makes
// requests: a lookup, a new connection and one message. It prints a line when all targets answer.
// When its input is closed, it prints what has failed as JSON. Nothing is repeated, and nothing
// fails because it is slow.
//
// A target is `HOST:PORT`, or `[HOST]:PORT` for IPv6. After a `!`, it must accept no connection.

import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, isIP } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import packet from 'dns-packet';

const [, , role, ...args] = process.argv;
const [nameServer, ...targets] = args;
const messageEveryMs = 100;
const requestEveryMs = 500;
/** At the end, the answers that have not come within this time are lost. */
const drainSeconds = 20;

/** Messages and requests without an answer. */
const open = new Set();
const failures = [];
const sent = { request: 0, tcp: 0, udp: 0, forbidden: 0 };

function serve(port) {
  for (const address of args) {
    const type = `udp${isIP(address)}`;
    const socket = createSocket({ type, ipv6Only: type === 'udp6' }).bind(port, address);
    socket.on('message', (message, from) => socket.send(message, from.port, from.address));
  }
  const server = createServer((stream) => stream.on('error', () => undefined).pipe(stream));
  return once(server.listen(port), 'listening');
}

function begin(target, kind) {
  const attempt = { target, kind, atMs: Date.now() };
  sent[kind] += 1;
  open.add(attempt);
  return attempt;
}

function fail(attempt, reason) {
  if (open.delete(attempt)) failures.push({ ...attempt, reason });
}

async function resolve(name, type, signal) {
  const socket = createSocket({ type: `udp${isIP(nameServer)}`, signal });
  const query = { flags: packet.RECURSION_DESIRED, questions: [{ name, type }] };
  socket.send(packet.encode({ ...query, type: 'query', id: randomInt(65_536) }), 53, nameServer);
  const [message] = await once(socket, 'message', { signal });
  socket.close();
  const { rcode, answers } = packet.decode(message);
  const answer = answers.find((record) => record.type === type);
  if (answer === undefined) throw new Error(`no address, ${rcode}`);
  return answer.data;
}

async function lookUp(target, signal) {
  const [, bracket, name, port] = /^!?(\[?)(.*?)\]?:(\d+)$/.exec(target);
  const host = isIP(name) ? name : await resolve(name, bracket ? 'AAAA' : 'A', signal);
  return { host, port: Number(port) };
}

async function request(target, signal) {
  const stream = connect({ ...(await lookUp(target, signal)), signal });
  stream.on('error', () => undefined).write('.');
  await once(stream, 'data').finally(() => stream.destroy());
}

function sendRequest(target) {
  const attempt = begin(target, 'request');
  request(target).then(
    () => open.delete(attempt),
    (error) => fail(attempt, error.code ?? error.message),
  );
}

function sendForbidden(target) {
  const attempt = begin(target, 'forbidden');
  request(target, AbortSignal.timeout(2_000)).then(
    () => fail(attempt, 'accepted'),
    () => open.delete(attempt),
  );
}

/** Returns a function that sends one message. */
async function keepConnection(target) {
  const stream = connect({ ...(await lookUp(target)), noDelay: true });
  const unanswered = [];
  stream.on('data', ({ length }) => {
    for (const attempt of unanswered.splice(0, length)) open.delete(attempt);
  });
  stream.on('error', ({ code }) =>
    failures.push({ target, kind: 'tcp', atMs: Date.now(), reason: code }),
  );
  await once(stream, 'connect');
  return () => {
    if (stream.destroyed) return;
    unanswered.push(begin(target, 'tcp'));
    stream.write('.');
  };
}

/** Returns a function that sends one message. */
async function keepFlow(target) {
  const { host, port } = await lookUp(target);
  const socket = createSocket(`udp${isIP(host)}`);
  const attempts = [];
  socket.on('message', (number) => open.delete(attempts[Number(number)]));
  return () => {
    const number = attempts.push(begin(target, 'udp')) - 1;
    socket.send(String(number), port, host, () => undefined);
  };
}

async function untilAnswers(target) {
  for (let tries = 1; ; tries += 1) {
    const error = await request(target, AbortSignal.timeout(5_000)).catch((thrown) => thrown);
    if (error === undefined) return;
    if (tries === 20) throw new Error(`${target} does not answer: ${error.message}`);
    await delay(1_000);
  }
}

async function talk() {
  const forbidden = targets.filter((target) => target.startsWith('!'));
  const allowed = targets.filter((target) => !forbidden.includes(target));
  await Promise.all(allowed.map(untilAnswers));
  const senders = await Promise.all([...allowed.map(keepConnection), ...allowed.map(keepFlow)]);
  const timers = [
    setInterval(() => senders.forEach((send) => send()), messageEveryMs),
    setInterval(() => allowed.forEach(sendRequest), requestEveryMs),
    setInterval(() => forbidden.forEach(sendForbidden), messageEveryMs),
  ];
  console.log('talking');
  await once(process.stdin.resume(), 'end');
  timers.forEach(clearInterval);
  for (let second = 0; second < drainSeconds && open.size > 0; second += 1) await delay(1_000);
  for (const attempt of open) if (attempt.kind !== 'forbidden') fail(attempt, 'lost');
  process.stdout.write(`${JSON.stringify({ sent, failures })}\n`, () => process.exit());
}

if (role === 'serve') await Promise.all([80, 81].map(serve)).then(() => console.log('listening'));
else await talk();
