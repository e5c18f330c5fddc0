// Serves `/metrics` of one service on its own port.

import { createServer } from 'node:http';
import { limitConnections } from '@skein/machine';
import type { PrometheusMeter } from './prometheus-meter';

export interface MetricsListener {
  readonly port: number;
  close(): Promise<void>;
}

const maxConnections = 16;

export async function listenForMetrics(
  meter: PrometheusMeter,
  at: { readonly address: string; readonly port: number },
): Promise<MetricsListener> {
  const server = createServer((request, response) => {
    if (request.method !== 'GET' || request.url !== '/metrics') {
      response.writeHead(404).end();
      return;
    }
    meter.text().then(
      (text) => response.writeHead(200, { 'content-type': meter.contentType }).end(text),
      () => response.writeHead(500).end(),
    );
  });
  limitConnections(server, maxConnections);
  server.requestTimeout = 5_000;
  await new Promise<void>((resolve, reject) => {
    // The handler stays in place: if a connection can't be accepted for lack of file descriptors, only that request
    // fails.
    server.on('error', reject);
    server.listen(at.port, at.address, resolve);
  });
  const address = server.address();
  return {
    port: typeof address === 'object' && address !== null ? address.port : at.port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
