import { describe, expect, it } from '@jest/globals';
import { pathOf, problemError, queryText } from './client';

describe('pathOf', () => {
  it('encodes the values in the path, and puts the others into the query', () => {
    const route = '/v1/networks/{network}/endpoints/{endpoint}';
    const values = { network: 'a/b', endpoint: 'x y', wait: 5, force: undefined };
    expect(pathOf(route, values)).toBe('/v1/networks/a%2Fb/endpoints/x%20y?wait=5');
    expect(pathOf('/v1/hosts')).toBe('/v1/hosts');
  });
});

describe('queryText', () => {
  it('omits undefined values', () => {
    expect(queryText({ limit: 5, cursor: undefined, at: '2026-11-22T10:00:00+02:00' })).toBe(
      '?limit=5&at=2026-11-22T10%3A00%3A00%2B02%3A00',
    );
    expect(queryText({})).toBe('');
  });
});

describe('problemError', () => {
  it('restores the error with its field and facts', () => {
    const text = JSON.stringify({
      type: '/docs/errors#address_taken',
      title: 't',
      status: 409,
      code: 'address_taken',
      detail: 'd',
      field: 'f',
      holder: 'e1',
    });
    expect(problemError(409, text).toBody()).toEqual({
      code: 'address_taken',
      message: 'd',
      field: 'f',
      facts: { holder: 'e1' },
    });
  });

  it.each(['<html>', '', '{"code":"nonsense"}'])('returns `internal` for %p', (text) => {
    expect(problemError(500, text)).toMatchObject({ code: 'internal' });
  });

  it.each([
    [502, 'GET', 'unavailable'],
    [503, 'POST', 'unavailable'],
    [502, 'POST', 'unknown_outcome'],
    [504, 'DELETE', 'unknown_outcome'],
  ])("takes a proxy's %d for a %s as %s", (status, method, code) => {
    expect(problemError(status, '<html>', method)).toMatchObject({ code });
  });
});
