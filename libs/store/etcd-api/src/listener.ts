// The socket of the API. It may be inherited from the parent process, which gRPC's own server does not support.

import type { ConnectionInjector } from '@grpc/grpc-js';
import type { Server as HttpServer } from 'node:http';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';

export interface ListenOptions {
  readonly address: string;
  readonly port: number;
  /** A listening socket that takes precedence over address and port. */
  readonly fd?: number | undefined;
  /** PEM texts. `clientCa`: clients need a certificate that it has signed. */
  readonly tls?:
    | { readonly cert: Buffer; readonly key: Buffer; readonly clientCa?: Buffer }
    | undefined;
}

/** No method of HTTP/1.1 starts like this. */
const http2Start = Buffer.from('PRI');

export class Listener {
  private server: Server | undefined;
  private readonly sockets = new Set<Socket>();

  /** `json`: answers clients that do not start like those of HTTP/2. */
  constructor(
    private readonly injector: ConnectionInjector,
    private readonly json: HttpServer,
  ) {}

  async listen({ address: host, port, fd, tls }: ListenOptions): Promise<number> {
    const accept = (socket: Socket): void => {
      this.sockets.add(socket);
      socket.once('close', () => this.sockets.delete(socket));
      socket.setNoDelay(true);
      socket.on('error', () => socket.destroy());
      socket.once('data', (first: Buffer) => {
        socket.pause();
        socket.unshift(first);
        if (first.subarray(0, 3).equals(http2Start)) this.injector.injectConnection(socket);
        else {
          this.json.emit('connection', socket);
          socket.resume();
        }
      });
    };
    const secure = tls && {
      cert: tls.cert,
      key: tls.key,
      // gRPC clients offer only HTTP/2. Who offers both wants JSON.
      ALPNProtocols: ['http/1.1', 'h2'],
      ...(tls.clientCa === undefined ? {} : { ca: tls.clientCa, requestCert: true }),
    };
    const server = secure === undefined ? createServer(accept) : createTlsServer(secure, accept);
    this.server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(fd === undefined ? { host, port } : { fd }, () => resolve());
    });
    return (server.address() as AddressInfo).port;
  }

  close(): void {
    this.server?.close();
    for (const socket of this.sockets) socket.destroy();
  }
}
