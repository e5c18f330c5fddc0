// The rules that the checkers of the whole system verify: the promises by their numbers in ARCHITECTURE.md, and a few others.

import type { Violations } from '../violations';

export type SystemRule =
  | 'P1'
  | 'P2'
  | 'P3'
  | 'P4'
  | 'P5'
  | 'P6'
  | 'P7'
  | 'P9'
  | 'P10'
  | 'P12'
  | 'P14'
  | 'P16'
  | 'audit'
  | 'liveness';

export type SystemViolations = Violations<SystemRule>;
