// Measures the duration of requests. There is at most one observer. It is called after the reply was sent.

export interface ConversationObserver {
  /** `service.verb`, milliseconds, and `ok` or the error code. */
  answered(contract: string, ms: number, code: string): void;
  asked(contract: string, ms: number, code: string): void;
}

/** The current observer, if any. */
export interface Observed {
  by: ConversationObserver | undefined;
}
