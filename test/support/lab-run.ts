// The options of a `skein verify` run in a test.

import { searchPath } from '@skein/local-cluster';
import { saveLogs } from './save-logs';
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
