// Fetches a page from each `ADDRESS PORT` at once, and prints the answers as a JSON list.
// Usage: reach.mjs TIMEOUT_MS 'ADDRESS PORT'…

import { connect } from 'node:net';

const [timeoutMs, ...targets] = process.argv.slice(2);

function fetchPage(target) {
  const [host, port] = target.split(' ');
  return new Promise((resolve) => {
    let [isConnected, reply] = [false, ''];
    const socket = connect({ host, port: Number(port), timeout: Number(timeoutMs) }, () => {
      isConnected = true;
      socket.write('GET / HTTP/1.0\r\n\r\n');
    });
    socket.on('data', (data) => (reply += data));
    for (const event of ['timeout', 'error']) socket.on(event, () => socket.destroy());
    socket.on('close', () => resolve({ isConnected, page: reply.split('\r\n\r\n')[1]?.trim() }));
  });
}

process.stdout.write(JSON.stringify(await Promise.all(targets.map(fetchPage))));
