import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { healthEveryMs, keepHealthFile } from './health-file';

let folder: string;
let path: string;
let isWell: boolean;

const age = () => utimesSync(path, 1, 1);
const isFresh = () => statSync(path).mtimeMs > 1_000;

beforeEach(() => {
  jest.useFakeTimers();
  folder = mkdtempSync(join(tmpdir(), 'skein-health-'));
  path = join(folder, 'health');
  isWell = true;
});
afterEach(() => {
  jest.useRealTimers();
  rmSync(folder, { recursive: true });
});

describe('a health file', () => {
  it('is not written for a service that starts unwell', () => {
    const end = keepHealthFile(path, () => false);
    expect(existsSync(path)).toBe(false);
    end();
  });

  it('is updated only while the service is healthy', () => {
    const end = keepHealthFile(path, () => isWell);
    age();
    jest.advanceTimersByTime(healthEveryMs);
    expect(isFresh()).toBe(true);
    isWell = false;
    age();
    jest.advanceTimersByTime(10 * healthEveryMs);
    expect(isFresh()).toBe(false);
    isWell = true;
    jest.advanceTimersByTime(healthEveryMs);
    expect(isFresh()).toBe(true);
    end();
  });

  it('is created again if it was deleted, and a missing folder does not stop the service', () => {
    const end = keepHealthFile(path, () => isWell);
    rmSync(path);
    jest.advanceTimersByTime(healthEveryMs);
    expect(existsSync(path)).toBe(true);
    rmSync(folder, { recursive: true });
    jest.advanceTimersByTime(healthEveryMs);
    mkdirSync(folder);
    jest.advanceTimersByTime(healthEveryMs);
    expect(existsSync(path)).toBe(true);
    end();
  });

  it('is deleted when the service stops', () => {
    keepHealthFile(path, () => isWell)();
    jest.advanceTimersByTime(10 * healthEveryMs);
    expect(existsSync(path)).toBe(false);
  });
});
