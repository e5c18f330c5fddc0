// The one way to standard output and standard error. ESLint refuses all others.

export * from './escapes';
export * from './writer';
