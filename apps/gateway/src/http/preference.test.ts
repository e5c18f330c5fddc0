import { describe, expect, it } from '@jest/globals';
import { preferredEncoding, prefersJson } from './preference';

describe('the preferred type of event stream and JSON', () => {
  it.each([
    ['application/json', 'application/json'],
    ['Application/JSON', 'application/json'],
    ['application/json; charset=utf-8', 'application/json'],
    ['application/json, text/plain, */*', 'application/json'],
    ['text/html, application/json;q=0.9, */*;q=0.8', 'application/json'],
    ['application/*', 'application/json'],
    ['text/event-stream;q=0, */*', 'application/json'],
    ['text/event-stream', 'text/event-stream'],
    ['*/*', 'text/event-stream'],
    ['application/json, text/event-stream', 'text/event-stream'],
    ['application/json;q=0.5, text/event-stream', 'text/event-stream'],
    ['application/json;q=0, */*', 'text/event-stream'],
    ['text/html', undefined],
    ['', undefined],
    [undefined, undefined],
  ])('for %j is %s', (header, chosen) => {
    expect(prefersJson(header)).toBe(chosen === 'application/json');
  });
});

describe('the preferred encoding of br and gzip', () => {
  it.each([
    ['gzip, deflate, br, zstd', 'br'],
    ['GZIP', 'gzip'],
    ['br;q=0, gzip', 'gzip'],
    ['br;q=0.1, gzip;q=1.0', 'gzip'],
    ['*', 'br'],
    ['br;q=0, *;q=0.5', 'gzip'],
    ['identity', undefined],
    ['*;q=0', undefined],
  ])('for %j is %s', (header, chosen) => {
    expect(preferredEncoding(header, ['br', 'gzip'])).toBe(chosen);
  });
});
