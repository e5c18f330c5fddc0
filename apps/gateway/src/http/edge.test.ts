import { createHash } from 'node:crypto';
import { describe, expect, it } from '@jest/globals';
import { roles, type HistoryEvent } from '@skein/contracts';
import { formatEvents, wholeRevisions } from '../streams/event-feed';
import { parseJson } from './json';
import { authenticator, authorize } from '../access/tokens';

const event = (revision: number, position = 0): HistoryEvent => ({
  revision,
  position,
  at: 0,
  type: 'host.up',
  subject: 'h1',
  body: {},
});

describe('wholeRevisions', () => {
  it('keeps a page that is not full and continues after it', () => {
    const page = [event(3), event(4)];
    expect(wholeRevisions(page, 3, 1)).toEqual({ events: page, resumeAt: 5 });
  });

  it('leaves the last revision of a full page for the next one', () => {
    const page = [event(3), event(4, 0), event(4, 1)];
    expect(wholeRevisions(page, 3, 1)).toEqual({ events: [event(3)], resumeAt: 4 });
  });

  it('continues after a revision that fills a whole page', () => {
    const page = [event(4, 0), event(4, 1)];
    expect(wholeRevisions(page, 2, 4)).toEqual({ events: page, resumeAt: 5 });
  });

  it('keeps its position if there are no events', () => {
    expect(wholeRevisions([], 2, 9)).toEqual({ events: [], resumeAt: 9 });
  });
});

describe('formatEvents', () => {
  it('gives an id to the last event of each revision only', () => {
    const ids = formatEvents([event(3, 0), event(3, 1), event(4)]).match(/^(id: \d+|data)/gm);
    expect(ids).toEqual(['data', 'id: 3', 'data', 'id: 4', 'data']);
  });
});

describe('authenticator', () => {
  const digest = createHash('sha256').update('secret').digest('hex');
  const authenticate = authenticator([{ token: digest, role: 'operator', name: 'ci' }]);

  it('identifies a caller by the digest of the token', () => {
    expect(authenticate('Bearer secret')).toMatchObject({ role: 'operator', name: 'ci' });
    expect(authenticate('bearer secret')).toMatchObject({ role: 'operator', name: 'ci' });
  });

  it.each([undefined, '', 'secret', 'Basic secret', 'Bearer other', `Bearer ${digest}`])(
    'refuses %p',
    (header) => {
      expect(() => authenticate(header)).toThrow(
        expect.objectContaining({ code: 'unauthenticated' }),
      );
    },
  );
});

describe('authorize', () => {
  it.each(roles.flatMap((has, i) => roles.map((needs, j) => ({ has, needs, may: i >= j }))))(
    'allows $has what requires $needs: $may',
    ({ has, needs, may }) => {
      const act = () => authorize({ id: 't', name: 'x', role: has }, needs);
      if (may) expect(act).not.toThrow();
      else expect(act).toThrow(expect.objectContaining({ code: 'forbidden' }));
    },
  );
});

describe('parseJson', () => {
  it('treats an empty body as absent', () => {
    expect(parseJson(Buffer.from(' \n'))).toBeUndefined();
  });

  it('ignores a byte-order mark', () => {
    expect(parseJson(Buffer.from('\u{feff}{"a":1}\r\n'))).toEqual({ a: 1 });
  });

  it('reads UTF-16, as PowerShell writes files', () => {
    expect(parseJson(Buffer.from('\u{feff}{"a":"ü"}', 'utf16le'))).toEqual({ a: 'ü' });
  });

  it('refuses the name __proto__ at any depth', () => {
    expect(() => parseJson(Buffer.from('{"labels":{"__proto__":"x"}}'))).toThrow(/__proto__/);
  });
});
