// The options of a `skein verify` run in a test.

import { saveLogs } from '@skein/harness';
import { searchPath } from '@skein/local-cluster';
import { home } from './skein-command';

const ignore = (): void => undefined;

export const labRun = {
  home,
  path: searchPath(home, process.env['PATH'] ?? ''),
  step: ignore,
  fault: ignore,
  at: ignore,
  beforeStop: saveLogs,
  signal: new AbortController().signal,
};
