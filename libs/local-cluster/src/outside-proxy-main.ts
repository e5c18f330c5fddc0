// The program that forwards connections from a local cluster to an address outside. Arguments: `SOCKET HOST PORT`. It
// exits when its standard input is closed.

import { rmSync } from 'node:fs';
import { proxyTo } from './proxy';

// Only this user may connect.
process.umask(0o077);

const [socket = '', host = '', port = ''] = process.argv.slice(2);

/* eslint-disable skein/one-reader -- Nothing is read: the input closes when the parent process ends. */
process.stdin.on('close', () => {
  rmSync(socket, { force: true });
  process.exit(0);
});
process.stdin.resume();
rmSync(socket, { force: true });
proxyTo({ host, port: Number(port) }).listen(socket);
