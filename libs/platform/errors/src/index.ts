// Error codes, the error type of all programs, and which errors are worth another attempt. Needs no schema, so that short commands
// start quickly.

export * from './error-codes';
export * from './error-help';
export * from './retry-policy';
export * from './skein-error';
export { notCheckedText, pathRemedy, spoofingRemedy } from './path-remedy';
