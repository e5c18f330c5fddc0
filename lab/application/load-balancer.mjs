// `node load-balancer.mjs COUNT ADDRESS:PORT…` sends short connections through HAProxy to these servers, and prints a report as JSON.
// It changes the range of source ports, so it needs a network namespace of its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const [count, ...servers] = process.argv.slice(2);
const atOnce = 32;
const timeoutMs = 10_000;
/** More would only make a failed run long. */
const maxFailures = 100;
// Linux chooses the ports. With few of them, it often takes the same one for two servers, as it does on a busy balancer.
writeFileSync('/proc/sys/net/ipv4/ip_local_port_range', '40000 40511');

const folder = mkdtempSync(join(tmpdir(), 'skein-haproxy-'));
const [configuration, socket] = ['haproxy.cfg', 'socket'].map((name) => join(folder, name));
writeFileSync(
  configuration,
  `global
  nbthread 1
  maxconn 256
  log stdout format raw local0
listen hosts
  bind unix@${socket}
  mode tcp
  balance roundrobin
  retries 0
  timeout connect ${2 * timeoutMs}
  timeout client ${2 * timeoutMs}
  timeout server ${2 * timeoutMs}
  log global
  log-format "%bp %Ts%ms %Tt"
${servers.map((server, at) => `  server host${at} ${server}\n`).join('')}`,
);

/** nginx refuses this method itself, so a request costs little. It closes first, so the balancer's port is free again at once. */
function request() {
  return new Promise((resolve) => {
    let answer = '';
    const connection = connect({ path: socket, timeout: timeoutMs });
    const end = (outcome) => {
      resolve(outcome);
      connection.destroy();
    };
    connection
      .on('data', (chunk) => (answer += chunk))
      .on('end', () => end(answer.startsWith('HTTP/1.1 405') ? 'ok' : 'closed without the answer'))
      .on('timeout', () => end('timeout'))
      .on('error', ({ code }) => end(code))
      .write('TRACE / HTTP/1.0\r\n\r\n');
  });
}

/** The connections that began while one to another server had the same port. */
function collisionsIn(log) {
  const connections = [...log.matchAll(/^(\d+) (\d+) (\d+)$/gm)].map((line) =>
    line.slice(1).map(Number),
  );
  const usedUntil = new Map();
  let collisions = 0;
  for (const [port, startMs, tookMs] of connections.sort((one, other) => one[1] - other[1])) {
    const until = usedUntil.get(port) ?? 0;
    if (startMs < until) collisions += 1;
    usedUntil.set(port, Math.max(until, startMs + tookMs));
  }
  return collisions;
}

const report = { sent: 0, failed: {}, slowestMs: 0 };
let failures = 0;

async function sendRequests() {
  while (report.sent < Number(count) && failures < maxFailures) {
    report.sent += 1;
    const startedAt = performance.now();
    const outcome = await request();
    report.slowestMs = Math.max(report.slowestMs, Math.round(performance.now() - startedAt));
    if (outcome === 'ok') continue;
    failures += 1;
    report.failed[outcome] = (report.failed[outcome] ?? 0) + 1;
  }
}

const haproxy = spawn('haproxy', ['-db', '-f', configuration], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
const log = text(haproxy.stdout);
try {
  await once(haproxy, 'spawn');
  while (haproxy.exitCode === null && ['ENOENT', 'ECONNREFUSED'].includes(await request()))
    await sleep(50);
  await Promise.all(Array.from({ length: atOnce }, sendRequests));
} finally {
  haproxy.kill();
  rmSync(folder, { recursive: true });
}
console.log(JSON.stringify({ ...report, collisions: collisionsIn(await log) }));
