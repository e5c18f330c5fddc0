// `node visitor.mjs ROOT_CERTIFICATE NAME ADDRESS` asks for https://NAME/ at an address on its
// link, on a new connection each time. It prints a line of JSON for each request, and ends with its
// input.
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { createSecureContext } from 'node:tls';
import { text } from 'node:stream/consumers';

const [root, name, address] = process.argv.slice(2);
const everyMs = 100;
const timeoutMs = 10_000;
const secureContext = createSecureContext({ ca: readFileSync(root) });
const options = { host: address, servername: name, headers: { host: name }, secureContext };

/** Returns the MAC address to which the kernel sends now. */
function holder() {
  const rows = readFileSync('/proc/self/net/arp', 'utf8').split('\n');
  return rows.find((row) => row.startsWith(`${address} `))?.split(/\s+/)[3];
}

/** Returns the serial number of the certificate. */
async function request() {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await new Promise((resolve, reject) =>
    get({ ...options, agent: false, signal }, resolve).on('error', reject),
  );
  const { serialNumber } = response.socket.getPeerCertificate();
  await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  return serialNumber;
}

setInterval(async () => {
  const startedAt = Date.now();
  const holderAtStart = holder();
  const outcome = await request().then(
    (serial) => ({ serial }),
    ({ code, message }) => ({ failure: code ?? message }),
  );
  const spansMove = holder() !== holderAtStart;
  console.log(JSON.stringify({ startedAt, tookMs: Date.now() - startedAt, spansMove, ...outcome }));
}, everyMs);

process.stdin.resume().on('close', () => process.exit(0));
