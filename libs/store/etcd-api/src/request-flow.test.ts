import { Duplex } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from '@jest/globals';
import { takeInOrder } from './request-flow';

it('takes no more requests while the client does not read the answers', async () => {
  const unread: (() => void)[] = [];
  let asked = 0;
  const total = 1_000;
  const call = new Duplex({
    objectMode: true,
    read: () => void call.push((asked += 1) > total ? null : asked),
    write: (_, __, done) => void unread.push(done),
  });
  const handled: number[] = [];
  takeInOrder(call, async (request: number) => {
    handled.push(request);
    call.write(request);
  });
  for (let n = 0; n < 200; n += 1) await nextIteration();
  expect(handled.length).toBeLessThan(50);
  while (handled.length < total) {
    for (const done of unread.splice(0)) done();
    await nextIteration();
  }
  expect(handled).toEqual(Array.from({ length: total }, (_, at) => at + 1));
});
