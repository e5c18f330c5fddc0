// The answer of a pure function that refuses what a runtime has asked for.

import type { ErrorCode } from '@skein/contracts';

export interface Refusal {
  readonly kind: 'refuse';
  readonly code: ErrorCode;
  readonly message: string;
}

export function refuse(code: ErrorCode, message: string): Refusal {
  return { kind: 'refuse', code, message };
}
