import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { forTerminal } from '@skein/machine';
import { failureText } from './failure';

const plain = (text: string): string => stripVTControlCharacters(forTerminal(text));

describe('failureText', () => {
  it('contains the message, the field and a hint', () => {
    const error = new SkeinError('address_taken', '10.1.0.5 has a holder', {
      field: 'addresses.0',
      facts: { holder: 'e1', since: 0, faults: [{}] },
    });
    expect(plain(failureText(error, 'Ask for another one.')).split('\n')).toEqual([
      'error: 10.1.0.5 has a holder',
      '  code  address_taken',
      '  field addresses.0',
      '  holder e1',
      '  since 1970-01-01T00:00:00Z',
      '  hint  Ask for another one.',
    ]);
  });

  it('prefers the error’s own hint to that of its code', () => {
    const error = new SkeinError('unavailable', 'one runs already', { facts: { hint: 'End it.' } });
    const lines = plain(failureText(error, 'Look for what is missing.')).split('\n');
    expect(lines).toEqual(['error: one runs already', '  code  unavailable', '  hint  End it.']);
  });

  it('contains the innermost cause, unless the message does', () => {
    const inner = new Error('connect ECONNREFUSED', { cause: 'a socket' });
    const cause = new TypeError('fetch failed', { cause: inner });
    const error = (message: string) => new SkeinError('unavailable', message, { cause });
    const lines = (message: string) => plain(failureText(error(message), undefined)).split('\n');
    expect(lines('away')).toEqual([
      'error: away',
      '  code  unavailable',
      '  cause connect ECONNREFUSED',
    ]);
    expect(lines('away: connect ECONNREFUSED')).toHaveLength(2);
  });
});
