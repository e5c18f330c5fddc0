import { Server, type AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import { listenForMetrics } from './listener';
import { PrometheusMeter } from './prometheus-meter';

/** All servers of this process. */
function servers(): Server[] {
  const { _getActiveHandles: handles } = process as unknown as { _getActiveHandles(): unknown[] };
  return handles.call(process).filter((handle) => handle instanceof Server);
}

it('continues after a connection that could not be accepted, for example without free file descriptors', async () => {
  const meter = new PrometheusMeter('registry');
  const listener = await listenForMetrics(meter, { address: '127.0.0.1', port: 0 });
  const server = servers().find(
    (one) => (one.address() as AddressInfo | null)?.port === listener.port,
  );
  server?.emit('error', new Error('accept EMFILE'));
  const { status } = await fetch(`http://127.0.0.1:${listener.port}/metrics`);
  const other = await fetch(`http://127.0.0.1:${listener.port}/`);
  await listener.close();
  expect([server === undefined, status, other.status]).toEqual([false, 200, 404]);
});
