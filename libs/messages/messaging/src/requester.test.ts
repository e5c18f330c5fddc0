// A request that is repeated while its first attempt is still running, with a simulated transport.

import { expect, it, jest } from '@jest/globals';
import { headers } from '@nats-io/transport-node';
import { defineContract, SkeinError } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import * as z from 'zod';
import { awaitsHeader } from './lost-requests';
import { Requester } from './requester';
import type { Message, Transport } from './transport';
import { encodeJson, errorReply } from './wire';

const contract = defineContract({
  service: 'test',
  verb: 'do',
  description: 'Does it.',
  idempotent: true,
  request: z.object({}),
  reply: z.object({ by: z.string() }),
});
const message = (body: object, all = headers()): Message => ({
  subject: '',
  data: encodeJson(body),
  headers: all,
  respond: () => true,
});

it('accepts a late result of an attempt that counted as lost, but not a late error', async () => {
  jest.useFakeTimers();
  const sent: ((answer: Message) => void)[] = [];
  const unknown = headers();
  unknown.set(awaitsHeader, 'unknown');
  const transport = {
    time: systemTime,
    random: () => 0,
    newId: () => `id-${sent.length}`,
    maxPayloadBytes: 1_000_000,
    isConnected: () => true,
    request: (_subject: string, _data: Uint8Array, { headers: all }: { headers: typeof unknown }) =>
      all.has(awaitsHeader)
        ? Promise.resolve(message({}, unknown))
        : new Promise<Message>((resolve) => sent.push(resolve)),
  } as unknown as Transport;
  const asked = new Requester(transport, {}).request(contract, {}, { retryUnavailable: true });
  while (sent.length < 3) await jest.advanceTimersByTimeAsync(10);
  const refusal = errorReply(new SkeinError('not_leader', 'Replaced'), 'r');
  sent[0]?.({ ...message({}), ...refusal });
  await jest.advanceTimersByTimeAsync(0);
  sent[1]?.(message({ by: 'the second' }));
  expect(await asked).toEqual({ by: 'the second' });
});
