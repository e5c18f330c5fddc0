// The internet of `skein verify application`: a name server that knows one name, and a client that sends requests all the time.
// `node internet.mjs ADDRESS NAME URL` prints a line for each request: `ok`, or the reason of its failure.
import { createSocket } from 'node:dgram';
import { get } from 'node:http';
import dns from 'dns-packet';

const [address, name, url] = process.argv.slice(2);
const requestEveryMs = 50;
const timeoutMs = 5_000;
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

let sent = 0;
setInterval(() => {
  const number = (sent += 1);
  console.log(`${number} sent`);
  void request().then((outcome) => console.log(`${number} ${outcome}`));
}, requestEveryMs);
