// A proxy as companies have it: it wants a password, and connects only to port 443.
// Arguments: its address and its port.
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';

const [, , address, port] = process.argv;

createServer()
  .on('connect', (request, client) => {
    const [, host] = /^(.*):443$/.exec(request.url) ?? [];
    client.on('error', () => client.destroy());
    if (request.headers['proxy-authorization'] !== `Basic ${btoa('bob:p@ss')}`)
      return void client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    if (host === undefined) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    const server = connect(443, host, () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
    pipeline(client, server, client, () => undefined);
  })
  .listen(Number(port), address);
