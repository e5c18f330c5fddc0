// The size of a value as a message, and the maximum size. NATS servers accept 1 MiB by default.

const encoder = new TextEncoder();

/** Size of a value as JSON, in bytes. */
export function jsonBytes(value: unknown): number {
  return encoder.encode(JSON.stringify(value)).length;
}

/** A page is shorter than requested if it would exceed this size, so that it fits into a message of 1 MiB. */
export const maxPageBytes = 768 * 1_024;
