import { describe, expect, it } from '@jest/globals';
import { formatServiceCheck, parseServiceCheck } from './service-check';

describe('a health check as people type it', () => {
  it.each([
    ['tcp:5432', 'tcp:5432'],
    [' "TCP 5432" ', 'tcp:5432'],
    ['tcp://:5432', 'tcp:5432'],
    ['http:8000', 'http:8000'],
    ['HTTP: 8000/Health', 'http:8000/Health'],
    ['http:/health', 'http:80/health'],
    ['http://localhost:8000/up?deep=1,2', 'http:8000/up?deep=1,2'],
    ['http://127.0.0.1/up', 'http:80/up'],
    ['tcp:1, Interval = 1.5s timeout=1;retries=3', 'tcp:1,interval=1500ms,timeout=1s,failures=3'],
  ])('%s is %s', (text, clean) => {
    const check = parseServiceCheck(text);
    expect(formatServiceCheck(check)).toBe(clean);
    expect(parseServiceCheck(clean)).toEqual(check);
  });

  it.each([
    ['', 'expected tcp:PORT'],
    ['5432', 'expected tcp:PORT'],
    ['https:443/', 'expected tcp:PORT'],
    ['http://example.org/up', 'expected tcp:PORT'],
    ['http:80/a\r\nHost: b', 'expected tcp:PORT'],
    ['tcp:', 'needs a port'],
    ['tcp:80/health', 'only an HTTP check has a path'],
    ['tcp:70000', 'port is out of range'],
    ['tcp:80,interval=0', 'interval is out of range'],
    ['tcp:80,interval=soon', 'interval must be a duration'],
    ['tcp:80,every=2s', "'every' is not interval, timeout or failures"],
  ])('%j is refused: %s', (text, reason) => {
    expect(() => parseServiceCheck(text)).toThrow(reason);
  });
});
