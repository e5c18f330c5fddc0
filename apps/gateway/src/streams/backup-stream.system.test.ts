// Streams an endless backup over a real socket.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/contracts';
import { streamBackup } from './backup-stream';
import type { StreamContext } from './streams';

it('stops when the token is revoked', async () => {
  const token = new AbortController();
  const header = { clusterId: 'c1', revision: 7 };
  const data = Buffer.from('state').toString('base64');
  const ask = (_contract: unknown, { offset }: { offset: number }) =>
    Promise.resolve({ backup: 'b1', header, offset, data, done: false });
  const ended = new Promise((resolve) => {
    const server = createServer((_request, response) => {
      const context = { response, ask, tokenEnd: token.signal, requestId: 'r', takeOver: () => {} };
      streamBackup('m1', context as unknown as StreamContext).catch((thrown: unknown) => {
        response.destroy();
        server.close();
        resolve(thrown);
      });
    });
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address() as AddressInfo;
      const reading = fetch(`http://127.0.0.1:${port}`).then(async ({ body }) => {
        for await (const _bytes of body ?? []) token.abort(refusal);
      });
      reading.catch(() => undefined);
    });
  });
  const refusal = new SkeinError('unauthenticated', 'Token revoked');
  expect(await ended).toBe(refusal);
});
