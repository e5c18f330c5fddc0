// Measures the duration of requests. There is at most one observer. It is called after the reply was sent.

import type { Contract } from '@skein/contracts';

export interface ConversationObserver {
  /** `service.verb`, milliseconds, and `ok` or the error code. */
  answered(contract: string, ms: number, code: string): void;
  asked(contract: string, ms: number, code: string): void;
}

/** The name of a request in metrics, traces and errors. */
export const nameOf = ({ service, verb }: Contract): string => `${service}.${verb}`;
