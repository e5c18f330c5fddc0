// The error type of all services. It has an error code and facts, but no stack.

import { errorCodes, isErrorCode, type ErrorCode } from './error-codes';

/** An error as JSON, in NATS replies and (with status and title) in the gateway's answers. */
export interface ErrorBody {
  readonly code: ErrorCode;
  readonly message: string;
  /** Path of the invalid field, for example `subnets.0.cidr`. */
  readonly field?: string;
  readonly facts?: Readonly<Record<string, unknown>>;
}

export interface SkeinErrorOptions {
  readonly field?: string;
  readonly facts?: Readonly<Record<string, unknown>>;
  /** What the user can do about it. It becomes the fact `hint`. */
  readonly hint?: string;
  readonly cause?: unknown;
}

export class SkeinError extends Error {
  readonly code: ErrorCode;
  readonly field: string | undefined;
  readonly facts: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, options: SkeinErrorOptions = {}) {
    super(message, { cause: options.cause });
    this.name = 'SkeinError';
    this.code = code;
    this.field = options.field;
    const { facts = {}, hint } = options;
    this.facts = hint === undefined ? facts : { ...facts, hint };
  }

  get retryable(): boolean {
    return errorCodes[this.code].retryable;
  }

  toBody(): ErrorBody {
    return {
      code: this.code,
      message: this.message,
      ...(this.field === undefined ? {} : { field: this.field }),
      ...(Object.keys(this.facts).length === 0 ? {} : { facts: this.facts }),
    };
  }

  /** Restores an error from a reply. A body without a known error code becomes `internal`. */
  static fromBody(body: unknown): SkeinError {
    const candidate = body as Partial<ErrorBody> | null;
    if (typeof candidate?.code !== 'string' || !isErrorCode(candidate.code)) {
      const message = 'The service returned an unknown error';
      return new SkeinError('internal', message, { facts: { body } });
    }
    const { code, message, field, facts } = candidate;
    return new SkeinError(code, String(message ?? code), { field, facts });
  }

  /** Converts any thrown value to a SkeinError. Unknown ones become `internal` with their cause. */
  static from(thrown: unknown): SkeinError {
    if (thrown instanceof SkeinError) return thrown;
    const message = thrown instanceof Error ? thrown.message : String(thrown);
    return new SkeinError('internal', message, { cause: thrown });
  }
}

/** For `catch`: an error with one of these codes becomes `undefined`, and any other is thrown. */
export function undefinedIf(...codes: readonly ErrorCode[]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!codes.includes(SkeinError.from(thrown).code)) throw thrown;
  };
}
