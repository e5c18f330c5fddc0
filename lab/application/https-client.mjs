// `node https-client.mjs CERTIFICATE NAME RATE ADDRESS…` sends RATE requests a second for https://NAME/ to these addresses in turn. For
// each line of its input it prints a report of all requests that have ended, as JSON. It ends with its input.
import { readFileSync } from 'node:fs';
import { Agent, get } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

const [certificate, name, rate, ...addresses] = process.argv.slice(2);
const tickMs = 10;
const timeoutMs = 10_000;
// Without a limit, a late tick opens a connection for each of its requests, and their handshakes make the next tick later still.
const agent = new Agent({
  ca: readFileSync(certificate),
  servername: name,
  keepAlive: true,
  maxSockets: 32,
});
/** `firstAt`: when each text was first answered. */
const report = { ended: 0, failed: {}, firstAt: {} };

async function request(host) {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await new Promise((resolve, reject) =>
    get({ host, headers: { host: name }, agent, signal }, resolve).on('error', reject),
  );
  const body = (await text(response)).trim();
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body}`);
  report.firstAt[body] ??= Date.now();
}

let sent = 0;
const startedAt = performance.now();
// Requests do not wait for earlier ones, and a late tick sends all that are due.
setInterval(() => {
  for (; sent < ((performance.now() - startedAt) * Number(rate)) / 1_000; sent += 1) {
    void request(addresses[sent % addresses.length])
      .catch(({ code, message }) => {
        report.failed[code ?? message] = (report.failed[code ?? message] ?? 0) + 1;
      })
      .finally(() => (report.ended += 1));
  }
}, tickMs);

createInterface(process.stdin)
  .on('line', () => console.log(JSON.stringify(report)))
  .on('close', () => process.exit(0));
