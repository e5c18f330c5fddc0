// The internet of `skein verify application`: a name server that knows one name, and a client that sends requests all the time.
// `node internet.mjs ADDRESS NAME URL` reads the number of requests a second from its input, perhaps with another URL. For each request it
// prints `NUMBER MS sent`, and later `NUMBER MS ok` or the reason of its failure.
import { createSocket } from 'node:dgram';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import dns from 'dns-packet';

const [address, name, firstUrl] = process.argv.slice(2);
let url = firstUrl;
const tickMs = 10;
const timeoutMs = 10_000;
const nameError = 3;

const server = createSocket('udp4');
server.on('message', (message, peer) => {
  const { id, questions } = dns.decode(message);
  const [question] = questions;
  const isKnown = question?.name.toLowerCase() === name;
  const answers = isKnown && question.type === 'A' ? [{ ...question, ttl: 0, data: address }] : [];
  const flags = dns.RECURSION_DESIRED | dns.RECURSION_AVAILABLE | (isKnown ? 0 : nameError);
  server.send(
    dns.encode({ type: 'response', id, flags, questions, answers }),
    peer.port,
    peer.address,
  );
});
server.bind(53, address);

function request() {
  return new Promise((resolve) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      let body = '';
      response.on('data', (chunk) => (body += chunk));
      response.on('close', () => {
        const isOk = response.statusCode === 200 && response.complete;
        resolve(isOk ? 'ok' : `${response.statusCode} ${body.startsWith('<') ? '' : body}`.trim());
      });
    }).on('error', ({ code }) => resolve(code === 'ABORT_ERR' ? 'timeout' : code));
  });
}

/** The time of day, to compare with the hosts' logs. Unlike `Date.now()`, it does not jump when the clock is set. */
const now = () => Math.round(performance.timeOrigin + performance.now());
const print = (number, text) => console.log(`${number} ${now()} ${text}`);

let sent = 0;
let everyMs = Infinity;
let lastAt = 0;
createInterface(process.stdin).on('line', (line) => {
  const [rate, otherUrl = url] = line.split(' ');
  url = otherUrl;
  everyMs = 1_000 / Number(rate);
  lastAt = performance.now();
});
// Requests do not wait for earlier ones, and a late tick sends all that are due.
setInterval(() => {
  for (; lastAt + everyMs <= performance.now(); lastAt += everyMs) {
    const number = (sent += 1);
    print(number, 'sent');
    void request().then((outcome) => print(number, outcome));
  }
}, tickMs);
