import { describe, expect, it } from '@jest/globals';
import { lookUp, type View } from './view';
import { Zone } from './zone';

const zoneOf = (name: string, third: number, endpoint: string) =>
  new Zone({ name, subnets: [{ cidr: `10.${third}.0.0/24`, gateway: `10.${third}.0.1` }] }, [
    { name: endpoint, aliases: [], addresses: [`10.${third}.0.5/24`] },
  ]);
const web = zoneOf('web', 1, 'a');
const db = zoneOf('db', 2, 'b');
const dev = zoneOf('dev', 3, 'go.fast');
const ask = (name: string, view: Partial<View>, type = 'A') => {
  const answer = lookUp({ name, type }, { home: null, others: [], forwards: true, ...view }, 0);
  return answer.code === 'found' ? answer.records.map(({ data }) => data).join() : answer.code;
};

describe('names that a client can resolve', () => {
  it.each([
    ['a', { home: web, others: [db] }, '10.1.0.5'],
    ['b', { home: web, others: [db] }, '10.2.0.5'],
    ['b.db', { home: web, others: [db] }, '10.2.0.5'],
    ['b', { home: web }, 'forward'],
    ['nobody', { home: web, others: [db] }, 'forward'],
    ['nobody.web', { home: web }, 'forward'],
    ['go.dev', { home: dev }, 'forward'],
    ['dev', { home: dev }, 'forward'],
    ['com', { home: web }, 'forward'],
    ['', { home: web }, 'forward'],
    ['nobody', { home: web, forwards: false }, 'nameUnknown'],
    ['nobody.web', { home: web, forwards: false }, 'nameUnknown'],
    ['go.fast', { home: dev }, '10.3.0.5'],
    ['go.fast', { others: [dev] }, 'forward'],
    ['go.fast.dev', { others: [dev] }, '10.3.0.5'],
    ['b.db', { home: web }, 'forward'],
    ['example.com', { home: web }, 'forward'],
    ['example.com', { home: web, forwards: false }, 'refused'],
    ['a.skein.internal', { home: web }, '10.1.0.5'],
    ['B.db.Skein.Internal.', { home: web, others: [db] }, '10.2.0.5'],
    ['b.skein.internal', { home: web }, 'nameUnknown'],
    ['example.com.skein.internal', { home: web }, 'nameUnknown'],
    ['a.skein.internal', { others: [web] }, 'nameUnknown'],
    ['a.web', { others: [db, web] }, '10.1.0.5'],
    ['a', { others: [db, web] }, 'forward'],
    ['nobody.web', { others: [db, web] }, 'forward'],
    ['a', { others: [web], forwards: false }, 'refused'],
  ] as [string, Partial<View>, string][])('%s %#', (name, view, expected) => {
    expect(ask(name, view)).toBe(expected);
  });

  it('include reverse names of all its networks', () => {
    expect(ask('5.0.2.10.in-addr.arpa', { home: web, others: [db] }, 'PTR')).toBe('b.db');
    expect(ask('5.0.2.10.in-addr.arpa', { others: [web, db] }, 'PTR')).toBe('b.db');
    expect(ask('9.0.1.10.in-addr.arpa', { home: web, others: [db] }, 'PTR')).toBe('nameUnknown');
  });
});

describe('a name without backends', () => {
  const withService = (third: number, unready?: string, hasContainer = true): Zone => {
    const backend = {
      name: 'db-1',
      aliases: [],
      service: 'db',
      unready,
      addresses: [`10.${third}.0.5/24`],
    };
    const serving = hasContainer && unready === undefined ? [`10.${third}.0.5`] : [];
    return new Zone(
      { name: `n${third}`, subnets: [{ cidr: `10.${third}.0.0/24`, gateway: `10.${third}.0.1` }] },
      hasContainer ? [backend] : [],
      [{ name: 'db', addresses: [`10.${third}.0.9`], serving }],
    );
  };
  const [vacant, unready, ready] = [
    withService(1, undefined, false),
    withService(2, 'stopping'),
    withService(3),
  ];

  it.each([
    ['db', vacant, ready, '10.3.0.9'],
    ['db', unready, ready, '10.3.0.9'],
    ['db.skein.internal', vacant, ready, '10.3.0.9'],
    ['tasks.db', vacant, ready, '10.3.0.5'],
    ['db', vacant, unready, '10.2.0.9'],
    ['db', unready, vacant, '10.2.0.9'],
    ['db', vacant, web, '10.1.0.9'],
    ['db.n1', vacant, ready, '10.1.0.9'],
  ])('hides none that has some: %s %#', (name, home, other, expected) => {
    expect(ask(name, { home, others: [other] })).toBe(expected);
  });
});
