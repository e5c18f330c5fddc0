// Concurrent requests share messages, and each gets its own reply.

import { describe, expect, it } from '@jest/globals';
import { defineContract, eachOf, SkeinError } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import * as z from 'zod';
import { Deadline } from './deadline';
import { answerEach, RequestBatcher } from './request-batcher';

const double = defineContract({
  service: 'test',
  verb: 'double',
  description: 'Doubles a number.',
  request: z.object({ value: z.int() }),
  reply: z.object({ value: z.int() }),
  idempotent: true,
});
const each = eachOf(double);

function world() {
  const sizes: number[] = [];
  const ids: string[] = [];
  const handle = async ({ value }: { value: number }, { requestId = '' } = {}) => {
    ids.push(requestId);
    if (value < 0) throw new SkeinError('invalid_request', 'Negative', { field: 'value' });
    return { value: 2 * value };
  };
  const request = async (contract: unknown, body: never) => {
    const context = { requestId: '', deadline: Deadline.after(1_000), subject: '' };
    const isEach = contract === each;
    sizes.push(isEach ? (body as { requests: unknown[] }).requests.length : 1);
    return isEach ? answerEach(handle)(body, context) : handle(body);
  };
  const batcher = new RequestBatcher({ request } as never, each, systemTime);
  const ask = (value: number, lane = 'a') =>
    batcher.request(lane, { body: { value }, requestId: `r${value}`, timeoutMs: 1_000 });
  return { ask, sizes, ids };
}

describe('a request batcher', () => {
  it('sends a single request without a batch', async () => {
    const { ask, sizes } = world();
    expect(await ask(1)).toEqual({ value: 2 });
    expect(sizes).toEqual([1]);
  });

  it('sends 3,000 requests in few messages, and resolves each separately', async () => {
    const { ask, sizes, ids } = world();
    const values = Array.from({ length: 3_000 }, (_, at) => at);
    const replies = await Promise.all(values.map((value) => ask(value)));
    expect(replies.map(({ value }) => value)).toEqual(values.map((value) => 2 * value));
    expect(sizes.length).toBeLessThan(20);
    expect(ids[7]).toBe('r7');
  });

  it('rejects one request without affecting the others', async () => {
    const { ask } = world();
    const settled = await Promise.allSettled([ask(1), ask(-1), ask(2)]);
    expect(settled).toMatchObject([
      { value: { value: 2 } },
      { reason: { code: 'invalid_request', field: 'value' } },
      { value: { value: 4 } },
    ]);
  });

  it('does not mix lanes in a message', async () => {
    const { ask, sizes } = world();
    await Promise.all([ask(1), ask(2, 'b'), ask(3)]);
    expect(sizes).toEqual([2, 1]);
  });
});
