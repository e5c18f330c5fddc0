import { readFileSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import { errorCodes, parseErrorHelp, SkeinError } from '@skein/contracts';
import { errorsPage } from '../http/pages';
import { problemSchema, toProblem, toSkeinError } from './problem';

describe('problem', () => {
  it('has the status and title of its code, and the facts of the error', () => {
    const error = new SkeinError('address_taken', '10.1.0.5 has a holder', {
      field: 'addresses.0',
      facts: { holder: 'e1' },
    });
    expect(toProblem(error, 'r1')).toEqual({
      type: '/docs/errors#address_taken',
      title: 'Address already in use',
      status: 409,
      code: 'address_taken',
      detail: '10.1.0.5 has a holder',
      field: 'addresses.0',
      requestId: 'r1',
      holder: 'e1',
    });
  });

  it('does not let facts replace its own members', () => {
    const error = new SkeinError('internal', 'broken', { facts: { status: 200, code: 'fine' } });
    expect(toProblem(error)).toMatchObject({ status: 500, code: 'internal' });
  });

  it.each(Object.keys(errorCodes))('has a valid form for %s', (code) => {
    const problem = toProblem(new SkeinError(code as keyof typeof errorCodes, 'x'));
    expect(problemSchema.safeParse(problem).success).toBe(true);
    expect(problem.status).toBeGreaterThanOrEqual(400);
  });

  it.each([
    [{ code: 'FST_ERR_CTP_BODY_TOO_LARGE', statusCode: 413, message: 'm' }, 'payload_too_large'],
    [
      { code: 'FST_ERR_CTP_INVALID_MEDIA_TYPE', statusCode: 415, message: 'm' },
      'unsupported_media_type',
    ],
    [{ status: 404, message: 'm' }, 'route_not_found'],
    [{ statusCode: 400, message: 'm' }, 'invalid_request'],
    [new Error('m'), 'internal'],
    ['m', 'internal'],
  ])('converts the framework error %j', (thrown, code) => {
    expect(toSkeinError(thrown)).toMatchObject({ code, message: 'm' });
  });
});

describe('docs/reference/errors.md', () => {
  const markdown = readFileSync(
    new URL('../../../../docs/reference/errors.md', import.meta.url),
    'utf8',
  );
  const help = parseErrorHelp(markdown);

  it('explains every code of the table, in its order, and no other', () => {
    expect(help.map(({ code }) => code)).toEqual(Object.keys(errorCodes));
  });

  it('has no section without cause and remedy', () => {
    expect(markdown.match(/^### /gm)).toHaveLength(help.length);
  });

  it.each(help)('explains the cause and remedy of $code', ({ code, cause, remedy }) => {
    expect(cause).toMatch(/\.$/);
    expect(remedy).toMatch(/\.$/);
    const isRetryable = errorCodes[code as keyof typeof errorCodes].retryable;
    expect(/Retryable/.test(cause)).toBe(isRetryable);
  });

  it('is shown on the error page', () => {
    const html = errorsPage(help);
    expect(html).toContain('<dt id="pool_exhausted">');
    expect(html).toContain(help.find(({ code }) => code === 'pool_exhausted')?.cause);
  });
});
