import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import type { Watch } from '@skein/store-client';
import type { StreamContext } from './streams';
import { streamWatch } from './watch-feed';

const watch = { opened: Promise.resolve(41), close: () => undefined } as Watch;

it.each([
  ['without a start revision', undefined, 41],
  ['with the start revision 0', 0, 41],
  ['with the start revision 7', 7, 6],
])('immediately sends an id to resume after to a watch %s', async (_from, from, id) => {
  const server = createServer((_request, response) => {
    const tokenEnd = new AbortController().signal;
    const takeOver = () => undefined;
    const context = { response, requestId: 'r', takeOver, tokenEnd };
    void streamWatch(
      { watch: () => watch },
      { prefix: 'a/', fromRevision: from },
      context as unknown as StreamContext,
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const { port } = server.address() as AddressInfo;
    const { body } = await fetch(`http://127.0.0.1:${port}`);
    const { value } = (await body?.getReader().read()) ?? {};
    expect(new TextDecoder().decode(value)).toBe(
      `event: opened\nid: ${id}\ndata: {"revision":41}\n\n`,
    );
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
