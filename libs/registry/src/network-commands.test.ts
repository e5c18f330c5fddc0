// The answer of a replaced replica to several attaches in one message.

import { describe, expect, it } from '@jest/globals';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { answerEach } from '@skein/messaging';
import { referToActive } from './network-commands';
import { context } from '../test/world';

/** Each request's body determines its answer: an error with this code, or `ok`. */
const answer = referToActive(
  answerEach(async (body: ErrorCode | 'ok') => {
    if (body !== 'ok') throw new SkeinError(body, 'Refused');
    return body;
  }),
);
const ask = (...bodies: string[]) =>
  answer({ requests: bodies.map((body) => ({ requestId: 'r', body })) }, context());

describe('a message of several requests', () => {
  it('is referred to the active replica if none was executed', async () => {
    await expect(ask('not_leader', 'not_leader')).rejects.toMatchObject({ code: 'not_leader' });
  });

  it('gets separate answers if some were executed', async () => {
    expect(await ask('ok', 'not_leader')).toMatchObject({
      replies: [{ ok: true }, { ok: false, error: { code: 'not_leader' } }],
    });
  });
});
